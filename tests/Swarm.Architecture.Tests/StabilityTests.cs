// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Reflection;

namespace Swarm.Architecture.Tests;

/// <summary>Checks that the supported API can stay compatible, and that each building block is useful alone.</summary>
public sealed class StabilityTests
{
    private const BindingFlags AllDeclared =
        BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    public static TheoryData<string, string> Samples =>
        new()
        {
            { "Swarm.Raft.Hosting", "RaftKeyValue" },
            { "Swarm.Store", "StoreController" },
            { "Swarm.Scheduler", "Placement" },
            { "Swarm.Networking", "Balancer" },
            { "Swarm.Runtime", "FolderExecutor" },
            { "Swarm.Runtime.Docker", "OneContainer" },
        };

    // This marker would make the analyzer accept the removal of a shipped symbol.
    [Fact]
    public void ShippedSymbols_AreNeverRemoved() =>
        Assert.DoesNotContain(RepositoryRoot.Files("src", "PublicAPI.*.txt"), static f =>
            File.ReadAllText(f).Contains("*REMOVED*", StringComparison.Ordinal)
        );

    [Theory]
    [MemberData(nameof(DependencyTests.Packages), MemberType = typeof(DependencyTests))]
    public void VisibleMembers_ExposeNoInternalTypes(string package) =>
        AssertNone(
            from type in Assembly.Load(package).GetExportedTypes()
            where !IsHidden(type)
            from member in type.GetMembers(AllDeclared).Where(member => member is not Type).Prepend(type)
            where !IsHidden(member)
            from used in GetSignature(member).SelectMany(Flatten)
            where IsOurs(used.Assembly.GetName().Name) && IsInternal(used.Namespace)
            select member == type ? $"{type.Name} derives from {used}" : $"{type.Name}.{member.Name} has {used}"
        );

    [Theory]
    [MemberData(nameof(Samples))]
    public void Package_IsUsefulAlone_ItsSampleNeedsNoOther(string package, string sample)
    {
        string reference = Assert.Single(
            File.ReadLines(Path.Combine(RepositoryRoot.Path, "samples", "BuildingBlocks", sample, $"{sample}.csproj")),
            static line => line.Contains("<ProjectReference", StringComparison.Ordinal)
        );

        Assert.Contains($"/{package}.csproj", reference, StringComparison.Ordinal);
    }

    private static bool IsOurs(string? assembly) => assembly?.StartsWith("Swarm.", StringComparison.Ordinal) == true;

    private static bool IsInternal(string? space) => space?.EndsWith(".Internal", StringComparison.Ordinal) == true;

    private static bool IsHidden(MemberInfo member) =>
        member.GetCustomAttribute<EditorBrowsableAttribute>(inherit: false)?.State == EditorBrowsableState.Never
        || (member.DeclaringType is { } outer && IsHidden(outer));

    // Gets the types that a member exposes to its callers. Accessors count as their property or event, which may be hidden. A class may
    // implement a hidden interface explicitly, because that adds no visible member.
    private static IEnumerable<Type?> GetSignature(MemberInfo member) =>
        member switch
        {
            Type type => [type.BaseType, .. type.GetInterfaces().Where(i => i.IsVisible && (type.IsInterface || !IsHidden(i)))],
            FieldInfo field when field.IsPublic || field.IsFamily || field.IsFamilyOrAssembly => [field.FieldType],
            PropertyInfo property => property.GetAccessors(nonPublic: true).SelectMany(GetMethodSignature),
            EventInfo raised => GetMethodSignature(raised.AddMethod!),
            MethodInfo { IsSpecialName: true } method when !method.Name.StartsWith("op_", StringComparison.Ordinal) => [],
            // An extension property's accessor is a static method without the property's attributes. A nested type declares the property.
            MethodInfo { IsStatic: true } method when method.Name.StartsWith("get_", StringComparison.Ordinal) => [],
            MethodBase method => GetMethodSignature(method),
            _ => [],
        };

    private static IEnumerable<Type?> GetMethodSignature(MethodBase method) =>
        method.IsPublic || method.IsFamily || method.IsFamilyOrAssembly
            ?
            [
                (method as MethodInfo)?.ReturnType,
                .. method.GetParameters().Select(p => p.ParameterType),
                .. (method.IsGenericMethod ? method.GetGenericArguments() : []).SelectMany(t => t.GetGenericParameterConstraints()),
            ]
            : [];

    private static IEnumerable<Type> Flatten(Type? type) =>
        type switch
        {
            null or { IsGenericParameter: true } => [],
            { HasElementType: true } => Flatten(type.GetElementType()),
            _ => [type, .. type.GenericTypeArguments.SelectMany(Flatten)],
        };

    private static void AssertNone(IEnumerable<string> violations)
    {
        string text = string.Join('\n', violations.Distinct());
        Assert.True(text.Length == 0, text);
    }
}
