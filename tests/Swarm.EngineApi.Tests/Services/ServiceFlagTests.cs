// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Services.Specs;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Services;

/// <summary>
/// Checks that every row in <c>Recorded/service-flags.md</c> is correct, and that the table covers every flag of <c>docker service
/// create</c> and <c>docker service update</c>.
/// </summary>
public sealed partial class ServiceFlagTests
{
    private const string Error = "Error: ";

    private static readonly JsonSerializerOptions _plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly Dictionary<string, (string Request, string Result)> _rows = Row()
        .Matches(Read("service-flags.md"))
        .ToDictionary(static row => row.Groups["command"].Value, static row => (row.Groups["request"].Value, row.Groups["result"].Value));

    public static TheoryData<string> Commands => [.. _rows.Keys];

    [Theory]
    [MemberData(nameof(Commands))]
    public void Table_Row_IsCorrect(string command)
    {
        (string request, string result) = _rows[command];
        bool isUpdate = command.StartsWith("update ", StringComparison.Ordinal);
        string service = command.Split(' ')[^1];
        string plain = isUpdate ? $"update {service}" : "create nginx";
        JsonNode known = isUpdate ? JsonNode.Parse(Recorded.Read(service + ".response"))!["Spec"]! : new JsonObject { ["Name"] = "web" };
        JsonNode sent = Change(known, JsonNode.Parse(_rows[plain].Request))!;
        ServiceSpec? stored = isUpdate ? Store(known, null) : null;
        ServiceSpec before = stored ?? (command == plain ? new ServiceSpec() : Store(sent, null));
        sent = Change(sent, JsonNode.Parse(request))!;
        if (result.StartsWith(Error, StringComparison.Ordinal))
        {
            Assert.Equal(result[Error.Length..], Assert.ThrowsAny<Exception>(() => Store(sent, stored)).Message);
            return;
        }

        string changes = string.Join("<br>", Compare(ToJson(before), ToJson(Store(sent, stored)), ""));

        // If a flag changes nothing, the table has an explanation instead.
        Assert.Equal(result.StartsWith('`') ? result : "", changes);
        Assert.NotEmpty(result);
        Assert.All(Test().Matches(result), static test =>
            Assert.NotNull(
                typeof(ServiceFlagTests)
                    .Assembly.GetType($"{typeof(ServiceFlagTests).Namespace}.{test.Groups[1]}")
                    ?.GetMethod(test.Groups[2].Value)
            )
        );
    }

    [Fact]
    public void Table_Flags_AreComplete()
    {
        HashSet<string>[] commands = [.. _rows.Keys.Select(static c => c.Split(' ', ',', '=').ToHashSet(StringComparer.Ordinal))];

        Assert.All(Read("service-flags.txt").Split('\n', StringSplitOptions.RemoveEmptyEntries), flag =>
            Assert.Contains(commands, c => c.IsSupersetOf(flag.Split(' ')))
        );
    }

    // What the manager stores.
    private static ServiceSpec Store(JsonNode sent, ServiceSpec? stored)
    {
        DockerServiceSpec request = EngineJson.Read<DockerServiceSpec>(Encoding.UTF8.GetBytes(sent.ToJsonString()));
        ServiceSpec spec = ServiceSpecMapping.ToSpec(request, ApiVersions.Newest, stored);
        SpecValidator.Validate(spec);
        if (stored is not null)
        {
            SpecNormalizer.Keep(spec, stored);
        }

        return spec;
    }

    private static JsonNode? ToJson(ServiceSpec spec) => JsonNode.Parse(JsonFormatter.Default.Format(spec));

    // The requests are JSON merge patches (RFC 7396).
    private static JsonNode? Change(JsonNode? value, JsonNode? patch)
    {
        if (patch is not JsonObject changes)
        {
            return patch?.DeepClone();
        }

        JsonObject changed = value?.DeepClone() as JsonObject ?? [];
        foreach ((string name, JsonNode? change) in changes)
        {
            JsonNode? next = Change(changed[name], change);
            changed.Remove(name);
            if (next is not null)
            {
                changed[name] = next;
            }
        }

        return changed;
    }

    private static IEnumerable<string> Compare(JsonNode? before, JsonNode? after, string path)
    {
        if (JsonNode.DeepEquals(before, after))
        {
            return [];
        }

        if (before is JsonObject former && after is JsonObject current)
        {
            return former
                .Concat(current)
                .Select(static field => field.Key)
                .Distinct()
                .SelectMany(name => Compare(former[name], current[name], $"{path}.{name}"));
        }

        return [$"`{path.TrimStart('.')}: {after?.ToJsonString(_plain) ?? "null"}`"];
    }

    private static string Read(string file) => File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Recorded", file));

    [GeneratedRegex(@"^\| `(?<command>(create|update) [^`]*)` \| `(?<request>[^`]*)` \| (?<result>.*) \|$", RegexOptions.Multiline)]
    private static partial Regex Row();

    [GeneratedRegex(@"`(\w+Tests)\.(\w+)`")]
    private static partial Regex Test();
}
