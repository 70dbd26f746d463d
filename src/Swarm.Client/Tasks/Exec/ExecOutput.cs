// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Client;

/// <summary>A chunk of output from a <see cref="TaskExec"/>.</summary>
/// <param name="Stream">The source stream. With a terminal, everything arrives on standard output.</param>
/// <param name="Data">The bytes.</param>
public readonly record struct ExecOutput(LogStream Stream, ReadOnlyMemory<byte> Data);
