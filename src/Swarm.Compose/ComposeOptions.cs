// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>Options for reading Compose files.</summary>
public sealed class ComposeOptions
{
    /// <summary>
    /// Gets or sets the variables for the texts of the files, for example for <c>${TAG}</c>. Default: null, which means the environment of this
    /// process.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Variables { get; set; }

    /// <summary>
    /// Gets or sets files with more variables, in the format of Docker Compose. <see cref="Variables"/> have priority, then the last file.
    /// Default: null, which means the file <c>.env</c> in <see cref="Directory"/>, if it exists.
    /// </summary>
    public IReadOnlyList<string>? VariableFiles { get; set; }

    /// <summary>
    /// Gets or sets the profiles to use. Services without a profile are always used. <c>*</c> means all profiles. The variable
    /// <c>COMPOSE_PROFILES</c> adds more, separated by commas. Default: none.
    /// </summary>
    public IReadOnlyList<string> Profiles { get; set; } = [];

    /// <summary>Gets or sets the directory for relative paths. Default: null, which means the directory of the first file.</summary>
    public string? Directory { get; set; }

    /// <summary>
    /// Gets or sets the function that reads a file: a Compose file, the data of a secret or config, or a file with variables. Default:
    /// <see cref="File.ReadAllBytes"/>.
    /// </summary>
    public Func<string, byte[]> ReadFile { get; set; } = File.ReadAllBytes;

    /// <summary>
    /// Gets or sets whether variables stay as they are in the texts. Only <see cref="ComposeFile.Format"/> supports it. Default: false.
    /// </summary>
    /// <remarks>
    /// A file of <c>env_file</c> with a variable in its name cannot be read. So <c>environment</c> has priority over this file, also if an
    /// earlier Compose file contains it.
    /// </remarks>
    public bool KeepVariables { get; set; }
}
