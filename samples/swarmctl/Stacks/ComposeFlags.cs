// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Compose;
using Swarm.Core;
using Swarm.Unix;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flags that select Compose files and their variables.</summary>
internal sealed class ComposeFlags
{
    private const string StandardInput = "-";

    private readonly Option<string[]> _files = Flag.Texts(
            "--compose-file",
            "Compose file or bundle (.dab), or - for standard input. Repeat the flag to merge files; later files take precedence",
            "path"
        )
        .WithAlias("-c", "--bundle-file"); // The latter is from Docker 1.12 to 19.03.

    private readonly Option<string[]> _profiles = Flag.Texts("--profile", "Also include the services in this profile", "name");

    private readonly Option<string[]> _variables = Flag.Texts(
        "--env-file",
        "File of variables for the Compose files, one NAME=VALUE per line (default: .env next to the first file)",
        "path"
    );

    /// <summary>Gets the flags to add to a command.</summary>
    public IEnumerable<Symbol> Symbols => [_files, _profiles, _variables];

    /// <summary>Gets the Compose file paths.</summary>
    /// <param name="run">The command invocation.</param>
    /// <returns>At least one path.</returns>
    /// <exception cref="SwarmException">No file was specified.</exception>
    public string[] GetFiles(Invocation run)
    {
        string[] files = run.Get(_files) ?? [];
        Cli.Require(files.Length > 0, "specify a Compose file, such as --compose-file compose.yml");
        return files;
    }

    /// <summary>Gets the options for reading the files.</summary>
    /// <param name="run">The command invocation.</param>
    public ComposeOptions GetOptions(Invocation run) =>
        new()
        {
            Profiles = run.Get(_profiles) ?? [],
            VariableFiles = run.Get(_variables) is { Length: > 0 } variables ? variables : null,
            ReadFile = static path => path == StandardInput ? ReadInput() : UserFiles.ReadBytes(path),
        };

    private static byte[] ReadInput()
    {
        using Stream input = Console.OpenStandardInput();
        return UserFiles.ReadBytes(input, "the input");
    }
}
