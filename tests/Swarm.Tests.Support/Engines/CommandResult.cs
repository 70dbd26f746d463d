// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Engines;

/// <summary>The result of a command.</summary>
/// <param name="ExitCode">The exit code.</param>
/// <param name="Output">The standard output.</param>
/// <param name="Error">The standard error.</param>
public sealed record CommandResult(int ExitCode, string Output, string Error);
