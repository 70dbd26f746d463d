// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Reflection;
using CsCheck;
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Services.Specs;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Services;

/// <summary>Checks that any spec survives a round trip through a client unchanged.</summary>
public sealed class LosslessSpecTests
{
    // Container services cannot use these properties.
    private static readonly string[] Unused =
    [
        "DockerMount.ClusterOptions",
        "DockerMount.ImageOptions",
        "DockerTaskSpec.NetworkAttachmentSpec",
        "DockerTaskSpec.PluginSpec",
    ];

    [Fact]
    public void Spec_ReadAndSentBack_IsEqual() => RandomMessages.Containers.Seeded().Sample(AssertIsEqual);

    [Fact]
    public void Spec_OfOtherWorkReadAndSentBack_IsEqual() => RandomMessages.OtherWork.Seeded().Sample(AssertIsEqual);

    [Fact]
    public void Spec_ReadAndSentBackForANewService_LooksEqual() =>
        RandomMessages
            .Containers.Seeded()
            .Sample(static stored =>
            {
                ServiceSpec copy = ServiceSpecMapping.ToSpec(Read(stored), ApiVersions.Newest);

                Assert.Equal(Write(stored), Write(copy));
                Assert.Equal(copy, ServiceSpecMapping.ToSpec(Read(copy), ApiVersions.Newest));
            });

    [Fact]
    public void Spec_EachPropertyOfTheMessages_HasAStoredValue()
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var all = new HashSet<string>(StringComparer.Ordinal);
        RandomMessages.Containers.Seeded().Sample(stored => AddFilled(Read(stored), seen), iter: 2000, threads: 1);
        AddProperties(typeof(DockerServiceSpec), all);

        Assert.Equal(Unused, all.Except(seen).Order(StringComparer.Ordinal));
    }

    private static void AssertIsEqual(ServiceSpec stored) =>
        Assert.Equal(stored, ServiceSpecMapping.ToSpec(Read(stored), ApiVersions.Newest, stored));

    private static string Write(ServiceSpec spec) => Recorded.Indent(EngineJson.Write(ServiceSpecMapping.ToDocker(spec)).Span);

    // Round-trip through JSON, as a client would.
    private static DockerServiceSpec Read(ServiceSpec stored) =>
        EngineJson.Read<DockerServiceSpec>(EngineJson.Write(ServiceSpecMapping.ToDocker(stored)).Span);

    private static void AddFilled(object message, HashSet<string> names)
    {
        foreach (PropertyInfo property in GetProperties(message.GetType()))
        {
            object? value = property.GetValue(message);
            if (value is null or "" or false or 0 or 0L or 0u or 0ul or 0f or ICollection { Count: 0 })
            {
                continue;
            }

            names.Add(GetName(property));
            foreach (object item in value is IList items ? items : new[] { value })
            {
                if (IsMessage(item.GetType()))
                {
                    AddFilled(item, names);
                }
            }
        }
    }

    private static void AddProperties(Type type, HashSet<string> names)
    {
        foreach (PropertyInfo property in GetProperties(type))
        {
            Type value = property.PropertyType;
            value = value.IsGenericType && value.GetGenericTypeDefinition() == typeof(List<>) ? value.GetGenericArguments()[0] : value;
            if (names.Add(GetName(property)) && IsMessage(value) && !Unused.Contains(GetName(property)))
            {
                AddProperties(value, names);
            }
        }
    }

    private static PropertyInfo[] GetProperties(Type type) => type.GetProperties(BindingFlags.Public | BindingFlags.Instance);

    private static string GetName(PropertyInfo property) => $"{property.DeclaringType!.Name}.{property.Name}";

    private static bool IsMessage(Type type) => type.Assembly == typeof(DockerServiceSpec).Assembly;
}
