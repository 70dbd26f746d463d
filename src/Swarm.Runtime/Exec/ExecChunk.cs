// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Runtime;

/// <summary>A chunk of output from an <see cref="ITaskExec"/>.</summary>
/// <param name="Stream">The output stream. With a terminal, this is always standard output.</param>
/// <param name="Data">The data, which the receiver owns.</param>
public readonly record struct ExecChunk(LogStream Stream, ReadOnlyMemory<byte> Data);
