// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Testing;

/// <summary>
/// Runs the shell commands of documents in a temporary directory, with the programs in <c>bin</c>. It replaces the port by a free port, and
/// <c>...</c> by the real join token. Like a reader, it waits for the result of a command before it runs the next one.
/// </summary>
public sealed partial class DocumentedShell : IDisposable
{
    private static readonly string Prelude = $$"""
        set -u
        trap 'kill $(jobs -p) 2>/dev/null; wait' EXIT
        look() { # WHAT COMMAND...
          local end=$((SECONDS + {{TestLimits.HangSeconds}}))
          until "${@:2}" >/dev/null 2>&1; do
            if [ $SECONDS -ge $end ]; then echo "not in time: $1"; "${@:2}"; bin/swarmctl task ls --all; exit 99; fi
            sleep 0.7
          done
        }
        responds() { [ -S "$SWARM_SOCKET" ] && bin/swarmctl cluster inspect default; }
        ready() { [ "$(bin/swarmctl node ls | awk '/ READY / && $2 != "ACCEPTED"' | wc -l)" -eq "$1" ]; }
        complete() { bin/swarmctl service ls | awk 'NR > 2 { split($4, n, "/"); bad = bad || n[1] != n[2] } END { exit bad || NR < 3 }'; }
        """;

    private readonly string _address = $"127.0.0.1:{TestCluster.FreePort()}";

    public DocumentedShell() => Launcher.CreateAll(Directory);

    /// <summary>Gets the directory that replaces /tmp.</summary>
    public string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("swarm-doc-").FullName;

    /// <summary>Gets the blocks of shell commands in a chapter.</summary>
    /// <param name="document">The path of the document, relative to the root of the repository.</param>
    /// <param name="heading">The heading of the chapter.</param>
    public static string[] Blocks(string document, string heading)
    {
        string text = File.ReadAllText(Path.Combine(Tool.Root, document));
        string chapter = Regex.Split(text, "^## ", RegexOptions.Multiline).Single(c => c.StartsWith(heading + "\n", StringComparison.Ordinal));
        return [.. Block().Matches(chapter).Select(m => m.Groups[1].Value)];
    }

    /// <summary>Replaces steps (<c># 1. …</c>) in a list by the steps with the same number in another list.</summary>
    public static string WithSteps(string steps, string others)
    {
        string[] own = Step().Split(steps);
        foreach (string other in Step().Split(others).Where(s => s.Length > 0))
        {
            own[Array.FindIndex(own, s => s.StartsWith(other[..5], StringComparison.Ordinal))] = other.TrimEnd() + "\n\n";
        }

        return string.Concat(own);
    }

    /// <summary>Runs commands. Stops with an error if a command fails or its result does not appear in time.</summary>
    public async Task<ToolResult> RunAsync(string commands, IReadOnlyDictionary<string, string>? env = null)
    {
        var script = new StringBuilder(Prelude).AppendLine();
        int nodes = 0;
        foreach (string line in commands.Split('\n'))
        {
            if (line.StartsWith("# ", StringComparison.Ordinal))
            {
                script.AppendLine($"echo '{line.Replace("'", "", StringComparison.Ordinal)}'");
                continue;
            }

            script.AppendLine(Localised(line));
            bool inBackground = line.EndsWith('&');
            script.AppendLine(line.Length == 0 || inBackground || line.StartsWith("kill", StringComparison.Ordinal) ? "" : "[ $? = 0 ] || exit 98");
            nodes += inBackground ? 1 : 0;
            if (line.StartsWith("export SWARM_SOCKET", StringComparison.Ordinal))
            {
                script.AppendLine("look 'the manager responds' responds");
                script.AppendLine("TOKEN=$(bin/swarmctl cluster inspect default | awk '$1 == \"Worker:\" { print $2 }')");
            }

            if (nodes > 0 && (inBackground ? nodes > 1 : line.StartsWith("export SWARM_SOCKET", StringComparison.Ordinal)))
            {
                script.AppendLine($"look 'nodes are ready' ready {nodes}");
            }

            if (line.Contains("service create", StringComparison.Ordinal))
            {
                script.AppendLine("look 'all tasks run' complete");
            }
        }

        string file = Path.Combine(Directory, "commands.sh");
        await File.WriteAllTextAsync(file, $"cd '{Directory}'\n{script}");
        return await Tool.RunLongProgramAsync("bash", env, file);
    }

    public void Dispose() => System.IO.Directory.Delete(Directory, recursive: true);

    private string Localised(string line) => line
        .Replace("/tmp/", Directory + "/", StringComparison.Ordinal)
        .Replace("127.0.0.1:4242", _address, StringComparison.Ordinal)
        .Replace("SWMTKN-1-...", "$TOKEN", StringComparison.Ordinal);

    [GeneratedRegex(@"```sh\n([\s\S]*?)```")]
    private static partial Regex Block();

    [GeneratedRegex(@"^(?=# \d\. )", RegexOptions.Multiline)]
    private static partial Regex Step();
}
