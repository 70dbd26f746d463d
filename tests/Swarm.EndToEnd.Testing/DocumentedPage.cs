// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Testing;

/// <summary>
/// Runs the shell commands of a page in <c>docs/</c> on a cluster of a test. The page selects the kind of cluster with a comment:
/// <c>&lt;!-- commands: processes --&gt;</c>, <c>&lt;!-- commands: containers --&gt;</c> or <c>&lt;!-- commands: engines --&gt;</c>.
/// </summary>
/// <remarks>
/// <para>All blocks run in one shell, in the order of the page. Each command must succeed.</para>
/// <para>
/// <c>&lt;!-- until: COMMAND --&gt;</c> after a block waits until this command succeeds. Use it to check that the page is right.
/// <c>&lt;!-- not run: REASON --&gt;</c> before a block leaves it out.
/// </para>
/// </remarks>
public static partial class DocumentedPage
{
    private const string Prelude = """
        set -eu -o pipefail
        wait_until() {
          local end=$((SECONDS + LIMIT))
          until (set +o pipefail; eval "$1") >/dev/null 2>&1; do
            if [ $SECONDS -ge $end ]; then
              echo "this did not succeed in time: $1" >&2
              (eval "$1") >&2 || true
              swarmctl task ls --all >&2
              exit 99
            fi
            sleep 0.3
          done
        }
        """;

    /// <summary>Gets the pages whose commands need a kind of cluster.</summary>
    /// <param name="kind"><c>processes</c>, <c>containers</c> or <c>engines</c>.</param>
    /// <returns>The paths, relative to the root of the repository.</returns>
    public static IReadOnlyList<string> Find(string kind) =>
        [
            .. Directory
                .EnumerateFiles(Path.Combine(Tool.Root, "docs", "guides"), "*.md")
                .Order(StringComparer.Ordinal)
                .Where(file => File.ReadAllText(file).Contains($"<!-- commands: {kind} -->", StringComparison.Ordinal))
                .Select(static file => "docs/guides/" + Path.GetFileName(file)),
        ];

    /// <summary>Creates a script that runs all commands of a page.</summary>
    /// <param name="document">The path of the page, relative to the root of the repository.</param>
    /// <param name="directory">An empty directory. It replaces <c>/tmp</c> and gets the programs in <c>bin</c>.</param>
    /// <param name="replaced">Replacements in the commands, for example of an image.</param>
    /// <returns>The script for bash. It needs the variable <c>SWARM_SOCKET</c>.</returns>
    public static string CreateScript(string document, string directory, params (string From, string To)[] replaced)
    {
        Launcher.CreateAll(directory);
        var script = new StringBuilder()
            .AppendLine($"cd '{directory}'; export PATH='{directory}/bin':$PATH")
            .AppendLine(Prelude.Replace("LIMIT", $"{TestLimits.HangSeconds}", StringComparison.Ordinal));
        int blocks = 0;
        foreach (Match part in Part().Matches(File.ReadAllText(Path.Combine(Tool.Root, document))))
        {
            if (part.Groups["until"] is { Success: true, Value: var condition })
            {
                script.AppendLine($"wait_until '{Localized(condition).Replace("'", "'\\''", StringComparison.Ordinal)}'");
            }
            else if (!part.Groups["reason"].Success)
            {
                script.AppendLine("set -x").Append(Localized(part.Groups["code"].Value)).AppendLine("{ set +x; } 2>/dev/null");
                blocks++;
            }
        }

        return blocks > 0 ? script.ToString() : throw new InvalidOperationException($"{document} has no commands to run");

        string Localized(string commands)
        {
            commands = commands.Replace("/tmp/", directory + "/", StringComparison.Ordinal);
            return replaced.Aggregate(commands, static (text, r) => text.Replace(r.From, r.To, StringComparison.Ordinal));
        }
    }

    [GeneratedRegex(@"<!-- until: (?<until>[\s\S]*?) -->|(<!-- not run: (?<reason>.*?) -->\s*)?```sh\r?\n(?<code>[\s\S]*?)```")]
    private static partial Regex Part();
}
