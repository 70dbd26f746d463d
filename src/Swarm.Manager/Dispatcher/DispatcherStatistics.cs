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

/// <summary>Node statistics as seen by one manager.</summary>
/// <param name="ConnectedNodes">The number of nodes that currently have a session open with this manager.</param>
/// <param name="LostNodes">
/// How many times a node has been marked DOWN for missed heartbeats since this manager started. Announced shutdowns are not counted.
/// </param>
/// <param name="HeldNodes">How many overdue nodes the leader has not yet marked DOWN, because many went missing together.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct DispatcherStatistics(int ConnectedNodes, long LostNodes, int HeldNodes);
