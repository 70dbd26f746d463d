// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Google.Protobuf.Reflection;
using Swarm.Api.Objects;

namespace Swarm.Api.Tests;

/// <summary>
/// Every descriptor in Swarm.Api and Swarm.Jobs.Client, except the storage plugin interface, which has its own specification. They are
/// found by reflection so that new files are not missed.
/// </summary>
internal static class Contracts
{
    public static IReadOnlyList<FileDescriptor> Files { get; } =
    [
        .. new[] { typeof(Node), typeof(Ext.Claim) }
            .SelectMany(t => t.Assembly.GetTypes())
            .Select(t => t.GetProperty("Descriptor", BindingFlags.Public | BindingFlags.Static, null, typeof(FileDescriptor), [], null))
            .OfType<PropertyInfo>()
            .Select(p => (FileDescriptor)p.GetValue(null)!)
            .Where(f => f.Package != "csi.v1")
            .OrderBy(f => f.Name, StringComparer.Ordinal),
    ];

    public static IReadOnlyList<MessageDescriptor> Messages { get; } = [.. Files.SelectMany(f => f.MessageTypes).SelectMany(WithNested)];

    public static IReadOnlyList<EnumDescriptor> Enums { get; } =
    [.. Files.SelectMany(f => f.EnumTypes).Concat(Messages.SelectMany(m => m.EnumTypes))];

    public static IReadOnlyList<ServiceDescriptor> Services { get; } = [.. Files.SelectMany(f => f.Services)];

    private static IEnumerable<MessageDescriptor> WithNested(MessageDescriptor message) =>
        message.GetOptions()?.MapEntry == true ? [] : [message, .. message.NestedTypes.SelectMany(WithNested)];
}
