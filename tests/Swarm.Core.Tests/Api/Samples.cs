// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Swarm.Api.Tests;

/// <summary>Creates messages with non-default values. Different numbers produce different values.</summary>
internal static class Samples
{
    private const int Depth = 2;

    /// <summary>
    /// Creates a message with every field set, plus an unknown field. For a oneof, sets the given member or else the first.
    /// </summary>
    public static IMessage Make(MessageDescriptor type, int number, FieldDescriptor? chosen = null, int depth = Depth)
    {
        IMessage message = type.Parser.ParseFrom(UnknownField(number));
        foreach (FieldDescriptor field in type.Fields.InDeclarationOrder())
        {
            FieldDescriptor? picked;
            if (field.RealContainingOneof is { } oneof)
            {
                picked = oneof == chosen?.RealContainingOneof ? chosen : oneof.Fields[0];
            }
            else
            {
                picked = field;
            }

            if (picked == field)
            {
                Set(message, field, number, depth);
            }
        }

        return message;
    }

    /// <summary>Encodes field 100,000, which no message defines.</summary>
    public static byte[] UnknownField(int number)
    {
        using var stream = new MemoryStream();
        using (var output = new CodedOutputStream(stream, leaveOpen: true))
        {
            output.WriteTag(100_000, WireFormat.WireType.Varint);
            output.WriteInt32(number);
        }

        return stream.ToArray();
    }

    private static void Set(IMessage message, FieldDescriptor field, int number, int depth)
    {
        if (field.IsMap)
        {
            var map = (IDictionary)field.Accessor.GetValue(message);
            IList<FieldDescriptor> entry = field.MessageType.Fields.InFieldNumberOrder();
            map[Value(entry[0], number, depth)!] = Value(entry[1], number, depth);
            map[Value(entry[0], number + 1, depth)!] = Value(entry[1], number + 1, depth);
        }
        else if (field.IsRepeated)
        {
            var list = (IList)field.Accessor.GetValue(message);
            list.Add(Value(field, number, depth));
            list.Add(Value(field, number + 1, depth));
        }
        else
        {
            field.Accessor.SetValue(message, Value(field, number, depth));
        }
    }

    private static object? Value(FieldDescriptor field, int number, int depth)
    {
        string text = "v" + number.ToString(CultureInfo.InvariantCulture);
        return field.FieldType switch
        {
            FieldType.Message when field.MessageType.FullName == "google.protobuf.Int64Value" => (long)number,
            FieldType.Message when field.MessageType.FullName == "google.protobuf.BoolValue" => number % 2 == 1,
            FieldType.Message when depth == 0 => Activator.CreateInstance(field.MessageType.ClrType),
            FieldType.Message => Make(field.MessageType, number, null, depth - 1),
            // proto3 enums are open and preserve any number. proto2 enums are closed, but their fields track presence.
            FieldType.Enum => Enum.ToObject(field.EnumType.ClrType, field.HasPresence ? number % field.EnumType.Values.Count : number),
            FieldType.String => text,
            FieldType.Bytes => ByteString.CopyFromUtf8(text),
            FieldType.Bool => number % 2 == 1,
            FieldType.Int32 or FieldType.SInt32 => number,
            FieldType.Fixed64 => (ulong)number,
            FieldType.UInt32 => (uint)number,
            FieldType.Int64 => (long)number,
            FieldType.UInt64 => (ulong)number,
            FieldType.Float => (float)number,
            FieldType.Double => (double)number,
            _ => throw new InvalidOperationException("no sample value for " + field.FieldType),
        };
    }
}
