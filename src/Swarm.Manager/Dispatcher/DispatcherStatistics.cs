// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Net;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager.Internal;

/// <summary>Numbers about the nodes of a cluster, from the view of one manager.</summary>
/// <param name="ConnectedNodes">The number of nodes that have an open session with this manager now.</param>
/// <param name="LostNodes">
/// How often a node became DOWN since the start of this manager, because its heartbeats were missing. An announced shutdown does not count.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct DispatcherStatistics(int ConnectedNodes, long LostNodes);
