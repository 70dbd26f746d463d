// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Managers.Tests;

/// <summary>A version of swarmd.</summary>
/// <param name="Path">The path of the executable.</param>
internal sealed record NodeProgram(string Path)
{
    /// <summary>Gets swarmd from the latest build.</summary>
    public static NodeProgram Current { get; } = new(Tool.Path("swarmd"));

    /// <summary>Gets the arguments to pass on every start.</summary>
    public string[] Arguments => ["--keep-tasks"];
}
