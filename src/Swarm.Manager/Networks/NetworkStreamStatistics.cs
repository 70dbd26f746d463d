// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager.Internal;

/// <summary>Statistics for the streams that send network state to nodes. Only the leader has open streams.</summary>
/// <param name="FollowingNodes">The number of nodes that currently have an open stream.</param>
/// <param name="ChangesSent">The number of changes sent to nodes since this manager started.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct NetworkStreamStatistics(int FollowingNodes, long ChangesSent);
