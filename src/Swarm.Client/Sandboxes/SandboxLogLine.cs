// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A line that a sandbox's main program wrote.</summary>
/// <param name="Time">When it was written.</param>
/// <param name="IsError">Whether it was written to standard error.</param>
/// <param name="Text">The text, including its line break if it has one.</param>
public readonly record struct SandboxLogLine(DateTimeOffset Time, bool IsError, string Text);
