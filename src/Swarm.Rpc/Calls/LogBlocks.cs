// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Negotiates blocks: log messages that hold several lines with the same timestamp, so that the lines share the cost of a message.
/// SwarmKit's readers expect one line per message, and its managers and agents ignore both markers.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LogBlocks
{
    /// <summary>The request header with which a reader accepts blocks.</summary>
    public const string Header = "swarm-log-blocks";

    /// <summary>The suffix that the leader adds to the ID of such a reader's subscription, which allows nodes to send blocks.</summary>
    public const string IdSuffix = "-blocks";
}
