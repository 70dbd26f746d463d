// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Testing;

/// <summary>
/// Runs the shell commands of documents in a temporary directory, with the programs in <c>bin</c>. It replaces the port by a free port. It
/// never waits between two commands, as if a reader had pasted them.
/// </summary>
public sealed partial class DocumentedShell : IDisposable
{
    private readonly string _address = $"127.0.0.1:{ProcessCluster.FreePort()}";

    public DocumentedShell() => Launcher.CreateAll(Directory);

    /// <summary>Gets the directory that replaces /tmp.</summary>
    public string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("swarm-doc-").FullName;

    /// <summary>Gets the blocks of shell commands in a chapter.</summary>
    /// <param name="document">The path of the document, relative to the root of the repository.</param>
    /// <param name="heading">The heading of the chapter.</param>
    public static string[] Blocks(string document, string heading)
    {
        string text = File.ReadAllText(Path.Combine(Tool.Root, document));
        string chapter = Regex
            .Split(text, "^## ", RegexOptions.Multiline)
            .Single(c => c.StartsWith(heading + "\n", StringComparison.Ordinal));
        return [.. Block().Matches(chapter).Select(m => m.Groups[1].Value)];
    }

    /// <summary>Gets the commands of the quick start in the README, without its first command: the tests have built the programs.</summary>
    public static string QuickStart()
    {
        const string Build = "./run.sh --build\n";
        string commands = string.Concat(Blocks("README.md", "Replace Docker Swarm mode"));
        return commands.StartsWith(Build, StringComparison.Ordinal)
            ? commands[Build.Length..]
            : throw new InvalidOperationException($"The quick start must begin with {Build}");
    }

    /// <summary>Runs commands. Stops with an error if a command fails.</summary>
    public async Task<ToolResult> RunAsync(string commands, IReadOnlyDictionary<string, string>? env = null)
    {
        string file = Path.Combine(Directory, "commands.sh");
        await File.WriteAllTextAsync(
            file,
            $"""
            set -eu
            trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
            cd '{Directory}'
            {Localised(commands)}
            """
        );
        return await Tool.RunLongProgramAsync("bash", env, file);
    }

    public void Dispose() => System.IO.Directory.Delete(Directory, recursive: true);

    private string Localised(string commands) =>
        commands.Replace("/tmp/", Directory + "/", StringComparison.Ordinal).Replace("127.0.0.1:4242", _address, StringComparison.Ordinal);

    [GeneratedRegex(@"```sh\n([\s\S]*?)```")]
    private static partial Regex Block();
}
