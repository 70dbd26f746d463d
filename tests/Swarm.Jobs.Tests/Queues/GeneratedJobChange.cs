// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs.Tests;

/// <summary>The C# source of two versions of a random job type, with a job of the first and what the second should receive.</summary>
internal sealed class GeneratedJobChange
{
    private static readonly MemberType[] Types =
    [
        new("int", "0", "7"),
        new("bool", "false", "true"),
        new("string", "null", "\"None\""),
        new("decimal?", "null", "1.5m"),
        new("Guid", "default", "new Guid(1, 2, 3, new byte[8])"),
        new("DateTimeOffset", "default", "DateTimeOffset.UnixEpoch"),
        new("Speed", "Speed.Standard", "Speed.Express"),
        new("Point", "default", "new Point(0, 1)"),
        new("(int, int)", "default", "(1, 0)"),
        new("int[]", "null", "new[] { 0 }"),
        new("Dictionary<string, int>", "null", "new Dictionary<string, int> { [\"a\"] = 0 }"),
    ];

    private readonly Random _random;
    private readonly Shape _shape;
    private readonly string _declared;
    private readonly string _wrapper;
    private readonly Member[] _members;
    private readonly bool _hasTotal;

    public GeneratedJobChange(ulong seed)
    {
        _random = new Random((int)seed);
        Name = $"Seed{seed}";

        // Consecutive seeds cover every pair of a change and a shape.
        Change[] changes = Enum.GetValues<Change>();
        Shape[] shapes = Enum.GetValues<Shape>();
        Change change = changes[(int)seed % changes.Length];
        _shape = shapes[(int)seed % shapes.Length];
        string type = _shape == Shape.Derived ? "Base" : "Item";
        (_declared, _wrapper) = Pick<(string, string)>(
            (type, "@"),
            ($"List<{type}>", "new() { @ }"),
            ($"HashSet<{type}>", "new() { @ }"),
            ($"Dictionary<string, {type}>", "new() { [\"key\"] = @ }")
        );
        _members = [.. Enumerable.Range(0, _random.Next(2, 5)).Select(i => CreateMember($"M{i}"))];
        _hasTotal = change is Change.RemoveComputed or Change.IgnoreComputed || Pick(true, false);

        // The first member is the one that changes.
        Member first = _members[0];
        Member[] rest = _members[1..];
        Member added = CreateMember("Added");
        Member[] members = change switch
        {
            Change.Add => [.. _members, added with { Value = added.Initial }],
            Change.Remove => rest,
            Change.Ignore => [first with { Attribute = "JsonIgnore", Value = first.Initial }, .. rest],
            Change.Rename => [first with { Name = "Renamed" }, .. rest],
            Change.KeepName => [first with { Name = "Renamed", Attribute = "JsonPropertyName(\"M0\")" }, .. rest],
            _ => _members,
        };
        string total = _hasTotal ? "public int Total => 42;" : "";
        string newTotal = change switch
        {
            Change.RemoveComputed => "",
            Change.IgnoreComputed => $"[JsonIgnore] {total}",
            _ => total,
        };

        DropsValue = change == Change.Remove && first.Value != first.Type.Zero;
        MayFail = change == Change.Rename && first.Value != first.Type.Zero;
        Source = Declare("Old", _members, total) + Declare("New", members, newTotal);
        IsReadableAfterOldRelease =
            change != Change.RemoveComputed
            && change != Change.Remove
            && change != Change.Rename
            && !_members.Any(static member => member.Attribute.Length > 0);
    }

    // The counts of these two enums have no common divisor.
    private enum Change
    {
        Add,
        Remove,
        Ignore,
        Rename,
        KeepName,
        RemoveComputed,
        IgnoreComputed,
    }

    private enum Shape
    {
        Record,
        RecordStruct,
        Class,
        Fields,
        Derived,
    }

    /// <summary>Gets the declarations that all generated types share.</summary>
    public static string SharedSource =>
        """
            using System;
            using System.Collections.Generic;
            using System.Text.Json.Serialization;
            public enum Speed { Standard, Express }
            public record struct Point(int X, int Y);
            """;

    /// <summary>Gets the namespace. Its namespaces Old and New each have a <c>Job</c> with a static <c>Value</c>.</summary>
    public string Name { get; }

    public string Source { get; }

    /// <summary>Gets whether the new version has no place for one of the job's values.</summary>
    public bool DropsValue { get; }

    /// <summary>Gets whether a member that isn't zero was renamed, which JSON can't tell from its removal.</summary>
    public bool MayFail { get; }

    /// <summary>Gets whether the job must also run if the serializer alone wrote it, with its computed members.</summary>
    public bool IsReadableAfterOldRelease { get; }

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    private Member CreateMember(string name)
    {
        MemberType type = Pick(Types);
        bool hasInitializers = _shape is Shape.Class or Shape.Fields;
        string initial = hasInitializers ? Pick(type.Zero, type.Other) : type.Zero;
        string attribute = Pick("", "", "", "JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)");
        return new Member(name, type, Pick(type.Zero, type.Other), initial, attribute);
    }

    private string Declare(string version, Member[] members, string computed)
    {
        string Join(string separator, Func<Member, string> format) => string.Join(separator, members.Select(format));
        static string Attribute(Member member, string target) => member.Attribute.Length > 0 ? $"[{target}{member.Attribute}] " : "";

        string parameters = Join(", ", static m => $"{Attribute(m, "property: ")}{m.Type.Name} {m.Name} = default");
        string accessors = _shape == Shape.Class ? "{ get; set; }" : "";
        string body = Join(" ", m => $"{Attribute(m, "")}public {m.Type.Name} {m.Name} {accessors} = {m.Initial};");
        string item = _shape switch
        {
            Shape.Record => $"public record Item({parameters}) {{ {computed} }}",
            Shape.RecordStruct => $"public record struct Item({parameters}) {{ {computed} }}",
            Shape.Derived => $"public sealed record Item({parameters}) : Base {{ {computed} }}",
            _ => $"public class Item {{ {body} {computed} }}",
        };
        string value = $"new Item {{ {Join(", ", static m => $"{m.Name} = {m.Value}")} }}";

        // The generator needs a unique name for each context.
        return $$"""
            namespace {{Name}}.{{version}}
            {
                {{item}}
                {{(_shape == Shape.Derived ? "[JsonDerivedType(typeof(Item), \"item\")] public abstract record Base;" : "")}}
                public record Job({{_declared}} Content) { public static object Value => new Job(Content: {{_wrapper.Replace(
                "@",
                value,
                StringComparison.Ordinal
            )}}); }
                [JsonSourceGenerationOptions(IncludeFields = true, UseStringEnumConverter = true, GenerationMode = JsonSourceGenerationMode.Metadata)]
                [JsonSerializable(typeof(Job))]
                public partial class {{Name}}{{version}}Json : JsonSerializerContext;
            }

            """;
    }

    private sealed record MemberType(string Name, string Zero, string Other);

    private sealed record Member(string Name, MemberType Type, string Value, string Initial, string Attribute);
}
