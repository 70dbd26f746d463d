// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Testing;

/// <summary>
/// Runs shell commands from the documentation in a temporary directory, with the executables in <c>bin</c> and a free port in place of the
/// documented one. Commands run back to back, as if pasted by a reader.
/// </summary>
public sealed partial class DocumentedShell : IDisposable
{
    private readonly string _address = $"127.0.0.1:{ProcessCluster.FreePort()}";

    public DocumentedShell() => Launcher.CreateAll(Directory);

    /// <summary>Gets the directory that replaces /tmp.</summary>
    public string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("swarm-doc-").FullName;

    /// <summary>Gets the shell code blocks in a document section.</summary>
    /// <param name="document">The document path, relative to the repository root.</param>
    /// <param name="heading">The section heading.</param>
    public static string[] Blocks(string document, string heading) =>
        [.. Block().Matches(Section(document, heading)).Select(m => m.Groups[1].Value)];

    /// <summary>Gets the text of a document section, including its subsections.</summary>
    /// <param name="document">The document path, relative to the repository root.</param>
    /// <param name="heading">The section heading.</param>
    public static string Section(string document, string heading)
    {
        string text = File.ReadAllText(Path.Combine(Tool.Root, document));
        return Regex.Split(text, "^## ", RegexOptions.Multiline).Single(c => c.StartsWith(heading + "\n", StringComparison.Ordinal));
    }

    /// <summary>Gets the README's quick start commands, omitting the build step because the executables are already built.</summary>
    public static string QuickStart()
    {
        const string Build = "./run.sh --build\n";
        string commands = string.Concat(Blocks("README.md", "Replace Docker Swarm mode"));
        return commands.StartsWith(Build, StringComparison.Ordinal)
            ? commands[Build.Length..]
            : throw new InvalidOperationException($"The quick start must begin with {Build}");
    }

    /// <summary>Runs commands, stopping at the first failure.</summary>
    public async Task<ToolResult> RunAsync(string commands, IReadOnlyDictionary<string, string>? env = null)
    {
        string file = Path.Combine(Directory, "commands.sh");
        await File.WriteAllTextAsync(
            file,
            $"""
            set -eu
            trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
            cd '{Directory}'
            {Localize(commands)}
            """
        );
        return await Tool.RunLongProgramAsync("bash", env, file);
    }

    public void Dispose() => System.IO.Directory.Delete(Directory, recursive: true);

    private string Localize(string commands) =>
        commands.Replace("/tmp/", Directory + "/", StringComparison.Ordinal).Replace("127.0.0.1:4242", _address, StringComparison.Ordinal);

    [GeneratedRegex(@"```sh\n([\s\S]*?)```")]
    private static partial Regex Block();
}
