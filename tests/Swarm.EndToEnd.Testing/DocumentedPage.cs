// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Testing;

/// <summary>
/// Runs the shell commands from a guide in <c>docs/</c> against a test cluster. The guide selects the kind of cluster with a comment:
/// <c>&lt;!-- commands: processes --&gt;</c>, <c>&lt;!-- commands: containers --&gt;</c> or <c>&lt;!-- commands: engines --&gt;</c>.
/// </summary>
/// <remarks>
/// <para>The blocks run in order in a single shell, and every command must succeed.</para>
/// <para>
/// To verify a block's effect, follow it with <c>&lt;!-- until: COMMAND --&gt;</c>, which retries the command until it succeeds.
/// To skip a block, precede it with <c>&lt;!-- not run: REASON --&gt;</c>.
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
              echo "timed out waiting for: $1" >&2
              (eval "$1") >&2 || true
              swarmctl task ls --all >&2
              exit 99
            fi
            sleep 0.3
          done
        }
        """;

    /// <summary>Finds the guides that require the specified kind of cluster.</summary>
    /// <param name="kind"><c>processes</c>, <c>containers</c> or <c>engines</c>.</param>
    /// <returns>The paths, relative to the repository root.</returns>
    public static IReadOnlyList<string> Find(string kind) =>
        [
            .. Directory
                .EnumerateFiles(Path.Combine(Tool.Root, "docs", "guides"), "*.md")
                .Order(StringComparer.Ordinal)
                .Where(file => File.ReadAllText(file).Contains($"<!-- commands: {kind} -->", StringComparison.Ordinal))
                .Select(static file => "docs/guides/" + Path.GetFileName(file)),
        ];

    /// <summary>Creates a script that runs a guide's commands.</summary>
    /// <param name="document">The guide's path, relative to the repository root.</param>
    /// <param name="directory">
    /// An empty directory to use in place of <c>/tmp</c>. Launcher scripts are written to its <c>bin</c> subdirectory.
    /// </param>
    /// <param name="replaced">Substitutions to apply to the commands, such as image names.</param>
    /// <returns>A bash script that expects <c>SWARM_SOCKET</c> to be set.</returns>
    public static string CreateScript(string document, string directory, params (string From, string To)[] replaced) =>
        BuildScript(document, File.ReadAllText(Path.Combine(Tool.Root, document)), directory, replaced);

    /// <summary>Creates a script like <see cref="CreateScript"/>, but only from the section with the specified heading.</summary>
    public static string CreateSectionScript(
        string document,
        string heading,
        string directory,
        params (string From, string To)[] replaced
    ) => BuildScript(document, DocumentedShell.Section(document, heading), directory, replaced);

    private static string BuildScript(string document, string markdown, string directory, (string From, string To)[] replaced)
    {
        Launcher.CreateAll(directory);
        var script = new StringBuilder()
            .AppendLine($"cd '{directory}'; export PATH='{directory}/bin':$PATH")
            .AppendLine(Prelude.Replace("LIMIT", $"{TestLimits.HangSeconds}", StringComparison.Ordinal));
        int blocks = 0;
        foreach (Match part in Part().Matches(markdown))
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
