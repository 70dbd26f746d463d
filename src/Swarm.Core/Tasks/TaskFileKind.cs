// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>The type of a <see cref="TaskFile"/>.</summary>
public enum TaskFileKind
{
    /// <summary>A regular file.</summary>
    File,

    /// <summary>A directory.</summary>
    Directory,

    /// <summary>A link, device, socket or pipe, or an unreadable entry. It is never followed, and only a link can be copied.</summary>
    Other,
}
