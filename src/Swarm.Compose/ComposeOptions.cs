// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Unix;

namespace Swarm.Compose;

/// <summary>Options for reading Compose files.</summary>
public sealed class ComposeOptions
{
    /// <summary>
    /// Gets or sets the variables used to interpolate expressions such as <c>${TAG}</c>. Default: null, which uses the process environment.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Variables { get; set; }

    /// <summary>
    /// Gets or sets env files, in Docker Compose format, that supply additional variables. Later files override earlier ones, and
    /// <see cref="Variables"/> overrides them all. Default: null, which uses <c>.env</c> in <see cref="Directory"/> if it exists.
    /// </summary>
    public IReadOnlyList<string>? VariableFiles { get; set; }

    /// <summary>
    /// Gets or sets the profiles to enable, in addition to the comma-separated list in <c>COMPOSE_PROFILES</c>. Use <c>*</c> for all
    /// profiles. Services without a profile are always included. Default: none.
    /// </summary>
    public IReadOnlyList<string> Profiles { get; set; } = [];

    /// <summary>Gets or sets the base directory for relative paths. Default: null, which uses the first file's directory.</summary>
    public string? Directory { get; set; }

    /// <summary>
    /// Gets or sets the function used to read Compose files, env files, and secret or config data. The default reads local files of up
    /// to 8 MiB.
    /// </summary>
    public Func<string, byte[]> ReadFile { get; set; } = UserFiles.ReadBytes;

    /// <summary>
    /// Gets or sets a function that receives each warning, such as one about an unset variable. <see cref="Stack.Warnings"/> has the same
    /// ones. Default: null.
    /// </summary>
    public Action<StackWarning>? OnWarning { get; set; }

    /// <summary>
    /// Gets or sets whether to skip variable interpolation. Supported only by <see cref="ComposeFile.Format"/>. Default: false.
    /// </summary>
    /// <remarks>
    /// An <c>env_file</c> whose path contains a variable cannot be read in this mode. As a result, <c>environment</c> values override that
    /// file even if they come from an earlier Compose file.
    /// </remarks>
    public bool KeepVariables { get; set; }
}
