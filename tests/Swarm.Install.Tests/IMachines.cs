// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>A set of machines on which to test a guide.</summary>
internal interface IMachines
{
    /// <summary>Runs a bash script as root, in the folder that contains the release files.</summary>
    /// <param name="machine">The machine name.</param>
    /// <param name="script">The script. It stops at the first failing command.</param>
    Task<ToolResult> RunAsync(string machine, string script);
}
