"""Writes serialized.json: records from confluent-kafka's serializers, and the schemas as a registry returns them.

Run it in this directory, with confluent-kafka[avro,json,protobuf] and grpcio-tools installed.
"""

import base64
import datetime
import decimal
import importlib
import json
import sys
import tempfile
import textwrap
import uuid
from pathlib import Path
from typing import Any

from confluent_kafka.schema_registry import (
    RegisteredSchema,
    Schema,
    SchemaReference,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry._sync.mock_schema_registry_client import (
    MockSchemaRegistryClient,
)
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.confluent.type import decimal_pb2
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, timestamp_pb2
from google.type import money_pb2
from grpc_tools import protoc

schemas: dict[int, dict[str, Any]] = {}
records: dict[str, dict[str, str]] = {}


def message_text(m: descriptor_pb2.DescriptorProto) -> str:
    """Prints a message as ProtobufSchemaUtils does: a map stays a list of entries, which are a nested message."""
    fields = ""
    for f in m.field:
        label = "repeated " if f.label == f.LABEL_REPEATED else ""
        scalar = f.Type.Name(f.type).removeprefix("TYPE_").lower()
        fields += f"{label}{f.type_name or scalar} {f.name} = {f.number};\n"
    option = "option map_entry = true;\n" if m.options.map_entry else ""
    nested = "".join(map(message_text, m.nested_type))
    for e in m.enum_type:
        values = "".join(f"  {v.name} = {v.number};\n" for v in e.value)
        nested += f"enum {e.name} {{\n{values}}}\n"
    body = "\n".join(part for part in (option, fields, nested) if part)
    return f"message {m.name} {{\n{textwrap.indent(body, '  ')}}}\n"


def as_returned(schema: dict[str, Any]) -> dict[str, Any]:
    """Rewrites a schema as Confluent's registry does, which the mock does not."""
    if schema["schemaType"] != "PROTOBUF":
        text = json.dumps(json.loads(schema["schema"]), separators=(",", ":"))
        return {**schema, "schema": text}
    file = descriptor_pb2.FileDescriptorProto.FromString(
        base64.b64decode(schema["schema"])
    )
    parts = (
        f'syntax = "{file.syntax}";\npackage {file.package};\n',
        "".join(f'import "{name}";\n' for name in file.dependency),
        "".join(map(message_text, file.message_type)),
    )
    text = "\n".join(part for part in parts if part)
    return {**schema, "schema": text, "descriptor": schema["schema"]}


class Registry(MockSchemaRegistryClient):
    """Registry keeps a copy of every schema that is registered."""

    def register_schema_full_response(
        self, subject_name: str, schema: Schema, normalize_schemas: bool = False
    ) -> RegisteredSchema:
        r = super().register_schema_full_response(
            subject_name, schema, normalize_schemas
        )
        schemas[r.schema_id] = {
            "id": r.schema_id,
            "guid": r.guid,
            "subject": r.subject,
            "version": r.version,
            **as_returned(schema.to_dict()),
        }
        return r


registry = Registry({"url": "mock://"})


def write(name: str, topic: str, serializer: Any, value: Any) -> None:
    headers: list[Any] = []
    records[name] = {
        "value": serializer(
            value, SerializationContext(topic, MessageField.VALUE, headers)
        ).hex()
    }
    if headers:
        records[name]["header"] = headers[0][1].hex()


def avro(file: str, *references: str) -> Schema:
    return Schema(
        Path(file).read_text(),
        "AVRO",
        [SchemaReference(name, name, 1) for name in references],
    )


def compile_protos() -> Any:
    imports = descriptor_pb2.FileDescriptorSet()
    for module in (decimal_pb2, timestamp_pb2, money_pb2):
        module.DESCRIPTOR.CopyToProto(imports.file.add())
    with tempfile.TemporaryDirectory() as out:
        Path(out, "imports").write_bytes(imports.SerializeToString())
        if protoc.main(
            [
                "protoc",
                "-I.",
                f"--descriptor_set_in={out}/imports",
                f"--python_out={out}",
                "shop/order.proto",
                "shop/customer.proto",
            ]
        ):
            sys.exit("protoc failed")
        generated = Path(out, "shop/order_pb2.py")
        generated.write_text(
            generated.read_text().replace(
                "from confluent.type",
                "from confluent_kafka.schema_registry.confluent.type",
            )
        )
        sys.path.insert(0, out)
        return importlib.import_module("shop.order_pb2")


registry.register_schema("geo.Address", avro("address.avsc"))
registry.register_schema("shop.Customer", avro("customer.avsc", "geo.Address"))
zurich = {"city": "Zürich", "country": "CH"}
write(
    "avro v1",
    "avro",
    AvroSerializer(registry, avro("order_v1.avsc")),
    {"id": 9007199254740993, "status": "paid"},
)
write(
    "avro v2",
    "avro",
    AvroSerializer(registry, avro("order_v2.avsc", "shop.Customer", "geo.Address")),
    {
        "id": 2,
        "status": "failed",
        "customer": {"id": "c-7", "address": zurich},
        "ship_to": zurich,
        "replaces": {"id": 1, "status": "void"},
    },
)
write(
    "avro types",
    "types",
    AvroSerializer(registry, avro("types.avsc")),
    {
        "price": decimal.Decimal("12345678901234567890.50"),
        "fee": decimal.Decimal("-0.125"),
        "day": datetime.date(2024, 2, 29),
        "at": datetime.datetime(2024, 2, 29, 12, 0, 1, 234567, datetime.UTC),
        "local": datetime.datetime(2024, 2, 29, 13, 0),
        "opens": datetime.time(9, 30, 0, 500000),
        "uuid": uuid.UUID(int=1),
        "blob": b"\x00\xff",
        "ratios": [0.1, float("nan")],
        "labels": {"string": "<b>", "gift": True},
        "none": [],
    },
)
in_header = {"schema.id.serializer": header_schema_id_serializer}
write(
    "avro header",
    "avro",
    AvroSerializer(registry, avro("order_v1.avsc"), conf=in_header),
    {"id": 0, "status": "new"},
)
write(
    "json",
    "json",
    JSONSerializer(Path("order.json").read_text(), registry),
    {"id": 3, "status": "paid"},
)

shop = compile_protos()
order = shop.Order(
    id=4,
    customer={"customer_id": "c-7"},
    placed_at={"seconds": 1709208000},
    total={"currency_code": "CHF", "units": 12},
)
write("protobuf first", "protobuf", ProtobufSerializer(shop.Order, registry), order)
write(
    "protobuf second",
    "protobuf",
    ProtobufSerializer(shop.Refund, registry),
    shop.Refund(labels={"by": "web"}, lines=[{"sku": "a"}]),
)
write(
    "protobuf nested",
    "protobuf",
    ProtobufSerializer(shop.Refund.Line, registry),
    shop.Refund.Line(sku="b"),
)
write(
    "protobuf header",
    "protobuf",
    ProtobufSerializer(shop.Refund.Line, registry, in_header),
    shop.Refund.Line(sku="c"),
)

Path("serialized.json").write_text(
    json.dumps({"schemas": list(schemas.values()), "records": records}, indent=1) + "\n"
)
