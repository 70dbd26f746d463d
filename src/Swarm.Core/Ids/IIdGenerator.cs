// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Creates ids of objects, nodes and sessions. Do not use the ids as secrets.</summary>
public interface IIdGenerator
{
    /// <summary>Creates a unique id.</summary>
    /// <returns>25 characters in base 36. See <see cref="SwarmId"/>.</returns>
    string NewId();
}
