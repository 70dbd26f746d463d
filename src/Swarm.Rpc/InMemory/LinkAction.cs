// SPDX-License-Identifier: Apache-2.0
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.InMemory;

/// <summary>Specifies what happens to a transmission on an <see cref="InMemoryNetwork"/>.</summary>
internal enum LinkAction
{
    /// <summary>The transmission is delivered.</summary>
    Deliver,

    /// <summary>
    /// The transmission is lost. As on a real stream, all later transmissions in the same direction of the connection are lost too. After
    /// 20 s, the connection breaks on both sides.
    /// </summary>
    Drop,

    /// <summary>The connection is reset on both sides. In-flight calls fail with Unavailable.</summary>
    Reset,
}
