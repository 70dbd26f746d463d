// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Swarm.Api;

namespace Swarm.Compose.Tests;

/// <summary>
/// Checks that every row in <c>KEYS.md</c> is correct, and that it covers every key and value form in <c>specification.txt</c>.
/// </summary>
public sealed class ComposeKeysTests
{
    // Other objects that the examples use.
    private const string Objects = """

        networks: { back: }
        volumes: { data: }
        secrets: { pw: { environment: TAG } }
        configs: { site: { content: text } }
        """;

    private static readonly (string Path, string Text)[] _files =
    [
        ("web.env", "FROM_FILE=1"),
        ("pw.txt", "secret"),
        ("more.env", "MORE=busybox"),
        ("common.yml", "services: { base: { image: nginx, hostname: base } }"),
        ("more.yml", "services: { more: { image: '${MORE:-nginx}' } }"),
    ];

    private static readonly Dictionary<string, string[]> _specification = Read("specification.txt")
        .Where(static line => line[0] != '#')
        .Select(static line => line.Split(' '))
        .ToDictionary(static words => words[0], static words => words[1..], StringComparer.Ordinal);

    private static readonly (string Section, string[] Examples, string[] Results)[] _rows = [.. ReadRows()];

    public static TheoryData<string, string, string> Rows =>
        [
            .. _rows.Select(static r => new TheoryDataRow<string, string, string>(
                r.Section,
                string.Join('\n', r.Examples),
                string.Join('\n', r.Results)
            )),
        ];

    [Theory]
    [MemberData(nameof(Rows))]
    public void Page_Row_IsCorrect(string section, string examples, string results)
    {
        foreach (string example in examples.Split('\n'))
        {
            string text = CreateFile(section, example);
            Check(section, example, text, results.Split('\n'));
            Check(section, example, YamlWriter.Write(AddQuotes(YamlReader.Read("", text)[0], "")), results.Split('\n'));
        }
    }

    [Fact]
    public void Page_Specification_IsComplete()
    {
        var used = new HashSet<string>(StringComparer.Ordinal);
        var ignored = new List<string[]>();
        foreach ((string section, string[] examples, string[] results) in _rows)
        {
            foreach (string text in examples.Select(e => CreateFile(section, e)))
            {
                AddForms(YamlReader.Read("", text)[0], "", used);
                ignored.AddRange(results.Any(static r => r.StartsWith("Ignored: ", StringComparison.Ordinal)) ? GetIgnored(text) : []);
            }
        }

        Assert.Empty(
            _specification
                .Where(key => !ignored.Exists(path => IsBelow(key.Key, path)))
                .SelectMany(static key => key.Value.Select(kind => $"{key.Key} {kind}"))
                .Except(used)
        );
    }

    private static string CreateFile(string section, string example) =>
        section switch
        {
            "Services" => "services: { web: { "
                + (example.StartsWith("image:", StringComparison.Ordinal) ? "" : "image: nginx, ")
                + example
                + " }, db: { image: postgres }, job: { image: busybox }, base: { image: nginx, hostname: base } }"
                + Objects,
            "Networks" => "services: { web: { image: nginx, networks: [net] } }\nnetworks: { net: { " + example + " } }",
            "Volumes" => "services: { web: { image: nginx, volumes: ['data:/d'] } }\nvolumes: { data: { " + example + " } }",
            "Secrets" => "services: { web: { image: nginx, secrets: [pw] } }\nsecrets: { pw: { " + AddSource(example) + " } }",
            "Configs" => "services: { web: { image: nginx, configs: [site] } }\nconfigs: { site: { " + AddSource(example) + " } }",
            _ => "services: { web: { image: nginx } }\n" + example,
        };

    private static bool HasSource(string example) =>
        new[] { "file", "environment", "content", "driver", "external" }.Any(key =>
            example.StartsWith(key + ":", StringComparison.Ordinal)
        );

    private static string AddSource(string example) => HasSource(example) ? example : "environment: TAG, " + example;

    private static void Check(string section, string example, string text, string[] results)
    {
        if (results[0].StartsWith("Error: ", StringComparison.Ordinal))
        {
            Assert.EndsWith(results[0]["Error: ".Length..], Composed.Reject(text, _files).Message);
            return;
        }

        Stack stack = Composed.Read(text, _files);
        string[] warnings = [.. results.Select(FindWarning).OfType<string>()];
        Assert.All(stack.Warnings, w => Assert.Contains(warnings, expected => w.Message.EndsWith(expected, StringComparison.Ordinal)));
        Assert.All(warnings, expected => Assert.Contains(stack.Warnings, w => w.Message.EndsWith(expected, StringComparison.Ordinal)));
        Assert.All(stack.Warnings, static w => Assert.True(w.Line > 0));
        if (results[0].StartsWith("Not deployed", StringComparison.Ordinal))
        {
            Assert.DoesNotContain(stack.Services, static s => s.Annotations.Name == "st_web");
            return;
        }

        if (results[0].StartsWith("Uses the existing ", StringComparison.Ordinal))
        {
            string[] words = results[0].Split(' ');
            RequireExisting(stack, words[^2], words[^1]);
            return;
        }

        string? added = Array.Find(results, static r => r.StartsWith("Adds the service ", StringComparison.Ordinal))?.Split(' ')[^1];
        Assert.Equal(added is not null, stack.Services.Any(static s => s.Annotations.Name == "st_more"));

        // Everything else is the same as without the example.
        IMessage expected = GetObject(section, Composed.Read(CreateFile(section, ""), _files));
        Clear(expected, example);
        foreach (string result in results.Where(static r => r[0] == '`'))
        {
            string[] parts = result.Trim('`').Split(": ", 2);
            string json = parts[0].Split('.').Reverse().Aggregate(parts[1], static (value, field) => $$"""{"{{field}}":{{value}}}""");
            json = json.Replace("\"/app/html\"", JsonSerializer.Serialize(Composed.PathOf("html")), StringComparison.Ordinal);
            expected.MergeFrom(JsonParser.Default.Parse(json, expected.Descriptor).ToByteArray());
        }

        Assert.Equal(expected, GetObject(section, stack));
    }

    // Merging appends to lists, and keeps existing bytes if the new value is empty.
    private static void Clear(IMessage expected, string example)
    {
        switch (expected)
        {
            case ServiceSpec service when example.StartsWith("networks:", StringComparison.Ordinal) || example == "network_mode: none":
                service.Task.Networks.Clear();
                break;
            case SecretSpec secret when HasSource(example):
                secret.Data = ByteString.Empty;
                break;
        }
    }

    private static IMessage GetObject(string section, Stack stack)
    {
        ServiceSpec web = stack.Services.Single(static s => s.Annotations.Name == "st_web");
        return section switch
        {
            "Networks" => stack.Networks.Single(),
            "Volumes" => web.Task.Container.Mounts.Single(),
            "Secrets" => stack.Secrets.Single(),
            "Configs" => stack.Configs.Single(),
            _ => web,
        };
    }

    private static void RequireExisting(Stack stack, string kind, string name)
    {
        Mount? mount = stack.Services[0].Task.Container.Mounts.SingleOrDefault();
        if (kind == "volume")
        {
            Assert.Equal((name, new Mount.Types.VolumeOptions()), (mount!.Source, mount.VolumeOptions));
        }
        else
        {
            Assert.Equal([new StackReference(Enum.Parse<ObjectKind>(kind, ignoreCase: true), name)], stack.External);
            Assert.DoesNotContain(
                name,
                stack.Networks.Select(static n => n.Annotations.Name).Concat(stack.Secrets.Select(static s => s.Annotations.Name))
            );
        }
    }

    private static string? FindWarning(string result)
    {
        const string Ignored = "Ignored: ";
        const string Warning = "Warning: ";
        if (result.StartsWith(Ignored, StringComparison.Ordinal))
        {
            return "this key is ignored: " + result[Ignored.Length..];
        }

        if (result.StartsWith(Warning, StringComparison.Ordinal))
        {
            return result[Warning.Length..];
        }

        return null;
    }

    // Leaves the file mode alone, because a quoted mode is read as octal.
    private static ComposeNode AddQuotes(ComposeNode node, string key) =>
        node switch
        {
            ComposeMap map => map.With([.. map.Entries.Select(static e => e with { Value = AddQuotes(e.Value, e.Key) })]),
            ComposeList list => new ComposeList(list.At, [.. list.Items.Select(i => AddQuotes(i, key))]),
            ComposeScalar { IsNull: false } scalar when key != "mode" => new ComposeScalar(scalar.At, scalar.Text),
            _ => node,
        };

    private static void AddForms(ComposeNode node, string path, HashSet<string> used)
    {
        string form = node switch
        {
            { IsNull: true } => "null",
            ComposeMap => "map",
            ComposeList => "list",
            _ => "scalar",
        };
        used.Add($"{path} {form}");
        foreach (ComposeEntry entry in (node as ComposeMap)?.Entries ?? [])
        {
            string start = path.Length == 0 ? "" : path + ".";
            AddForms(entry.Value, _specification.ContainsKey(start + entry.Key) ? start + entry.Key : start + "*", used);
        }

        foreach (ComposeNode item in (node as ComposeList)?.Items ?? [])
        {
            AddForms(item, path + "[]", used);
        }
    }

    private static IEnumerable<string[]> GetIgnored(string text) =>
        Composed
            .Read(text, _files)
            .Warnings.Select(static w => w.Message.Split(": this key is ignored: "))
            .Where(static parts => parts.Length == 2)
            .Select(static parts => parts[0].Split('.'));

    private static bool IsBelow(string key, string[] path)
    {
        string[] names = key.Replace("[]", "", StringComparison.Ordinal).Split('.');
        return names.Length >= path.Length && path.Zip(names).All(static n => n.Second == "*" || n.First == n.Second);
    }

    private static IEnumerable<(string Section, string[] Examples, string[] Results)> ReadRows()
    {
        string section = "";
        foreach (string line in Read("KEYS.md"))
        {
            section = line.StartsWith("## ", StringComparison.Ordinal) ? line[3..] : section;
            if (line.StartsWith("| `", StringComparison.Ordinal))
            {
                string[] cells = line.Trim('|', ' ').Split(" | ");
                yield return (section, [.. cells[0].Split("<br>").Select(static e => e.Trim('`'))], cells[1].Split("<br>"));
            }
        }
    }

    private static IEnumerable<string> Read(string file) =>
        File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, file)).Where(static line => line.Length > 0);
}
