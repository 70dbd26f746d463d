// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;

namespace Swarm.Core.Internal;

/// <summary>The storage that a node provides for its gateway's state. Thread-safe.</summary>
/// <param name="Path">The state file path. The node deletes the file when it leaves the cluster.</param>
/// <param name="GetNodeKey">Returns the node's private key, or null while the node is locked or not in a cluster.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record GatewayStorage(string Path, Func<ByteString?> GetNodeKey);
