// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Generates IDs for objects, nodes and sessions. The IDs are not suitable as secrets.</summary>
public interface IIdGenerator
{
    /// <summary>Gets the thread-safe generator that uses the operating system's random number generator.</summary>
    static IIdGenerator Default { get; } = new SystemIdGenerator();

    /// <summary>Generates a unique ID.</summary>
    /// <returns>A 25-character base-36 string. See <see cref="SwarmId"/>.</returns>
    string NewId();
}
