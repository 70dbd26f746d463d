// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;

namespace Swarm.Core.Internal;

/// <summary>What a node provides, so that its gateway can save its state. Thread-safe.</summary>
/// <param name="Path">The file. The node deletes it when it leaves its cluster.</param>
/// <param name="GetNodeKey">Gets the private key of the node. Null while the node is locked or in no cluster.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record GatewayStorage(string Path, Func<ByteString?> GetNodeKey);
