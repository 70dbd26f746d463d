// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Client;

/// <summary>Some bytes of the output of a <see cref="TaskExec"/>.</summary>
/// <param name="Stream">The output stream. A program with a terminal has only the standard output.</param>
/// <param name="Data">The bytes.</param>
public readonly record struct ExecOutput(LogStream Stream, ReadOnlyMemory<byte> Data);
