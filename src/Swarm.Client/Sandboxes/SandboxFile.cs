// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Describes a file or directory in a sandbox.</summary>
/// <param name="Path">The path that was asked for, followed by the item's path below it. The sandbox chose the latter, so don't trust it.</param>
/// <param name="Kind">The type.</param>
/// <param name="Length">A regular file's length in bytes.</param>
/// <param name="Mode">The permissions.</param>
/// <param name="ModifiedAt">The modification time, if known.</param>
public sealed record SandboxFile(string Path, TaskFileKind Kind, long Length, UnixFileMode Mode, DateTimeOffset? ModifiedAt);
