// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Google.Protobuf.Reflection;

namespace Swarm.Hosting.Tests.Releases;

/// <summary>Lists the Protobuf fields and enum values of this build, as lines of "PARENT NAME NUMBER TYPE".</summary>
internal static class Schema
{
    public static string Describe()
    {
        IEnumerable<FileDescriptor> files =
            from path in Directory.GetFiles(AppContext.BaseDirectory, "Swarm.*.dll")
            where !Path.GetFileName(path).Contains(".Tests", StringComparison.Ordinal)
            from type in Assembly.Load(Path.GetFileNameWithoutExtension(path)).GetTypes()
            let descriptor = type.GetProperty("Descriptor", BindingFlags.Public | BindingFlags.Static)
            where descriptor?.PropertyType == typeof(FileDescriptor)
            select (FileDescriptor)descriptor.GetValue(null)!;
        return string.Join(
            '\n',
            files.SelectMany(static file => file.MessageTypes.SelectMany(Describe).Concat(file.EnumTypes.SelectMany(Describe)))
        );
    }

    private static IEnumerable<string> Describe(MessageDescriptor message) =>
        [
            .. message.Fields.InDeclarationOrder().Select(field => $"{message.FullName} {field.Name} {field.FieldNumber} {GetType(field)}"),
            .. message.NestedTypes.SelectMany(Describe),
            .. message.EnumTypes.SelectMany(Describe),
        ];

    private static IEnumerable<string> Describe(EnumDescriptor type) =>
        type.Values.Select(value => $"{type.FullName} {value.Name} {value.Number} value");

    private static string GetType(FieldDescriptor field) => $"{field.FieldType}{(field.IsRepeated ? "[]" : "")}";
}
