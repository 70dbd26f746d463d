// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service that tells what the loss of a node would cost. It never runs in the writer. Thread-safe.</summary>
internal sealed class DataInventoryService(StateReader reader) : DataInventory.DataInventoryBase
{
    // Each page reads all records, so pages are as large as a message allows.
    private const int MaxPageBytes = SwarmDefaults.MaxMessageSize * 3 / 4;

    public static ListDataResponse List(IStoreReader state, ListDataRequest request, int maxPageBytes = MaxPageBytes)
    {
        IEnumerable<(string Key, StoredData Data)> matches =
            from data in DataProtection.List(state)
            where !request.OnlyVolumes || data.Kind == StoredData.Types.Kind.Volume
            where request.NodeId.Length == 0 || DataProtection.Involves(data, request.NodeId)
            let key = $"{(int)data.Kind} {data.Name} {data.NodeId}"
            where string.CompareOrdinal(key, request.PageToken) >= 0
            select (key, data);
        var page = new ListDataResponse();
        long size = 0;
        foreach ((string key, StoredData data) in matches.OrderBy(static match => match.Key, StringComparer.Ordinal))
        {
            size += data.CalculateSize();
            if (size > maxPageBytes && page.Data.Count > 0)
            {
                page.NextPageToken = key;
                break;
            }

            page.Data.Add(data);
        }

        return page;
    }

    public override async Task<ListDataResponse> List(ListDataRequest request, ServerCallContext context) =>
        List(await reader.ReadAsync(context), request);

    public override async Task<CheckLeaveResponse> CheckLeave(CheckLeaveRequest request, ServerCallContext context)
    {
        StoreView state = await reader.ReadAsync(context);
        if (state.Get<Node>(context.GetCaller().NodeId) is { } node)
        {
            LastCopies.RequireNone(state, node, isLeaving: true);
        }

        return new CheckLeaveResponse();
    }
}
