// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager.Internal;

/// <summary>Numbers about the streams on which a manager sends nodes the content of their networks. Only the leader has streams.</summary>
/// <param name="FollowingNodes">The number of nodes with an open stream now.</param>
/// <param name="ChangesSent">The number of changes that were sent to nodes since the start of this manager.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct NetworkStreamStatistics(int FollowingNodes, long ChangesSent);
