// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Swarm.DockerClients.Tests.Replay;

/// <summary>
/// Normalizes client output so that the same behavior yields the same lines. IDs, times, keys and machine-specific values become
/// placeholders. JSON is flattened to one line per value, preserving property names and order.
/// </summary>
internal static partial class ComparableOutput
{
    private static readonly (Regex Pattern, string Replacement)[] Placeholders =
    [
        .. new (string Pattern, string Replacement)[]
        {
            (@"\s+", " "),
            (@"SWMTKN-1-\w+-\w+", "<token>"),
            (@"SWMKEY-1-[\w+/]+", "<key>"),
            ("sha256:[0-9a-f]{64}", "<digest>"),
            (@"\d{4}-\d\d-\d\d[T ][\d:.]+(Z| \+0000 (UTC|utc))", "<time>"),
            (@"(?i)(less than a second|about an? \w+|\d+ (second|minute|hour|day|week|month)s?) ago", "<ago>"),
            (@"\bUp (Less than a second|About an? \w+|\d+ \w+)", "Up <ago>"),
            (@"\b[0-9a-f]{64}\b", "<id>"),
            (@"\b[0-9a-z]{25,26}\b", "<id>"),
            (@"(?<=^|\bI[Dd]: ""|\btick |\.)[0-9a-z]{12}(?= |@|""|$)", "<id>"),
            // The scheduler can pick any suitable node.
            (@"@node\d", "@<node>"),
            (@"(?<=:\S+) node\d(?= (Running|Ready|Shutdown|Complete|Remove) )", " <node>"),
            (@"\b(New|Allocated|Assigned|Accepted|Preparing|Ready|Starting|Running) <ago>", "Active <ago>"),
            (@"\b(\d+\.\d+\.\d+)\.\d+(?=/\d+)", "$1.<n>"),
            (@"^\d+(?=/\d+:( |$))", "<n>"),
            // Our reason also names the missing resource, and the Docker CLI truncates long reasons.
            (@"(?<=insufficient resources on \d+ nodes?)[:;].*…$", "…"),
            (@"(?<=insufficient resources on \d+ nodes?): [^;]*(?=; |\)""?$)", ""),
            // The machine and its engine.
            (@"\d+\.\d+\.\d+\+dfsg\d+", "<version>"),
            (@"(?i)docker/\S+ \(", "docker/<version> ("),
            (@"(EngineVersion: |\bCPUs: |Memory: (?=[\d.]+GiB))\S+", "$1<machine>"),
            (@"(\bIndex|\bPID|\btime|\btimeNano|Description\.Resources\.\w+|Descriptor\.size): \d+", "$1: <n>"),
            (@"(CertIssuerPublicKey|Issuer Public Key): \S+", "$1: <key>"),
            // A number on its own line is an object version.
            (@"^\d+$", "<n>"),
        }.Select(static p => (new Regex(p.Pattern, RegexOptions.CultureInvariant), p.Replacement)),
    ];

    /// <summary>Normalizes one output stream.</summary>
    /// <param name="run">The run that produced the output, whether recorded or replayed.</param>
    /// <param name="text">Standard output or standard error.</param>
    public static IReadOnlyList<string> Create(CapturedRun run, string text)
    {
        text = LogFrame().Replace(text.Replace("\r", "", StringComparison.Ordinal), "");
        IEnumerable<string> lines = text.StartsWith("HTTP/1.1 ", StringComparison.Ordinal) ? ReadResponse(text) : ReadText(text);
        lines = run.Command switch
        {
            "docker info" => SelectSwarm([.. lines]),
            "docker version" => lines.Where(static l => l.Contains("API version", StringComparison.Ordinal)),
            _ => lines,
        };
        lines = lines
            .Select(line => Normalize(line, run.Has("moment")))
            .Where(line => line.Length > 0 && !PluginList().IsMatch(line))
            .Where(line => !Progress().IsMatch(line) || (run.Has("interrupt") && ProgressOfTask().IsMatch(line)));

        // Lines from different tasks can interleave in any order, and a task may have written more of them. The Docker CLI creates a
        // stack's objects in random order. While tasks are starting, a slot can have several identical tasks.
        bool isLog = run.Command.Contains(" logs ", StringComparison.Ordinal) || run.Command.Contains("/logs?", StringComparison.Ordinal);
        lines = isLog || run.Has("moment") ? lines.Distinct() : lines;
        return isLog || run.Command.StartsWith("docker stack deploy", StringComparison.Ordinal)
            ? [.. lines.Order(StringComparer.Ordinal)]
            : [.. lines];
    }

    private static string Normalize(string line, bool isMoment)
    {
        line = line.Trim();
        foreach ((Regex pattern, string replacement) in Placeholders)
        {
            line = pattern.Replace(line, replacement);
        }

        return isMoment ? RunningTasks().Replace(line, "<n>/") : line;
    }

    private static IEnumerable<string> ReadText(string text)
    {
        if (TryParse(text, out JsonElement document))
        {
            return ReadJson(document, "");
        }

        return Certificate()
            .Replace(text, "<certificate>\n")
            .Split('\n')
            .Select(static line => TryParse(line, out JsonElement record) ? string.Join("; ", ReadJson(record, "")) : line);
    }

    // Header order is irrelevant. Some headers depend on ID lengths or the time.
    private static IEnumerable<string> ReadResponse(string text)
    {
        int end = text.IndexOf("\n\n", StringComparison.Ordinal) is >= 0 and var at ? at : text.Length;
        string[] head = text[..end].Split('\n');
        return
        [
            head[0],
            .. head[1..]
                .Where(static h => !ChangingHeader().IsMatch(h))
                .Select(static h => h.ToLowerInvariant())
                .Order(StringComparer.Ordinal),
            .. ReadText(text[end..].Trim('\n')),
        ];
    }

    // Everything else in this output describes the machine and its engine.
    private static string[] SelectSwarm(string[] lines)
    {
        int first = Array.FindIndex(lines, static l => l.StartsWith(" Swarm:", StringComparison.Ordinal));
        int end = Array.FindIndex(lines, static l => l.StartsWith(" Runtimes:", StringComparison.Ordinal));
        return first < 0 ? lines : lines[first..(end < 0 ? lines.Length : end)];
    }

    private static IEnumerable<string> ReadJson(JsonElement element, string path)
    {
        switch (element.ValueKind)
        {
            case JsonValueKind.Object when path.Length == 0 && element.TryGetProperty("DockerRootDir", out _):
                return ReadJson(element.GetProperty("Swarm"), ".Swarm");
            case JsonValueKind.Object when element.EnumerateObject().Any():
                return element
                    .EnumerateObject()
                    .Where(static p => p.Name != "Plugins")
                    .SelectMany(p => ReadJson(p.Value, $"{path}.{p.Name}"));
            case JsonValueKind.Array when element.GetArrayLength() > 0:
                // The server sorts many lists by ID, and IDs are random, so ignore the order of object lists.
                IEnumerable<string[]> items = element
                    .EnumerateArray()
                    .Select(static item => ReadJson(item, "").Select(static line => Normalize(line, isMoment: false)).ToArray());
                if (element[0].ValueKind == JsonValueKind.Object)
                {
                    items = items.OrderBy(static lines => string.Join('\n', lines), StringComparer.Ordinal);
                }

                return items.SelectMany((lines, i) => lines.Select(line => $"{path}[{i}]{line}"));
            case JsonValueKind.String:
                return [$"{path}: \"{Certificate().Replace(element.GetString()!, "<certificate>")}\""];
            default:
                return [$"{path}: {element.GetRawText()}"];
        }
    }

    private static bool TryParse(string text, out JsonElement document)
    {
        document = default;
        if (!text.StartsWith('{') && !text.StartsWith('['))
        {
            return false;
        }

        try
        {
            document = JsonElement.Parse(text);
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    // In a log stream, each line has an eight-byte header with the stream type and the length.
    [GeneratedRegex(@"[\x01\x02]\x00{3}[\s\S]{4}")]
    private static partial Regex LogFrame();

    [GeneratedRegex(@"-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----\s*")]
    private static partial Regex Certificate();

    [GeneratedRegex("^(Date|Content-Length|Transfer-Encoding|Connection):", RegexOptions.IgnoreCase)]
    private static partial Regex ChangingHeader();

    [GeneratedRegex("^(Log|Network|Volume): ")]
    private static partial Regex PluginList();

    [GeneratedRegex(@"^(overall progress|active tasks|verify: Waiting|desired root digest|rotated |<n>/\d+:)")]
    private static partial Regex Progress();

    [GeneratedRegex(@"^<n>/\d+: \S")]
    private static partial Regex ProgressOfTask();

    [GeneratedRegex(@"\b\d+/(?=\d)")]
    private static partial Regex RunningTasks();
}
