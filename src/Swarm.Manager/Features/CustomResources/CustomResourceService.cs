// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service through which clients write custom resources. It never writes a status. Thread-safe.</summary>
internal sealed class CustomResourceService(StoreWriter writer, CustomResourceUsage usage) : CustomResources.CustomResourcesBase
{
    private const int MaxJsonBytes = 64 * 1024;

    /// <summary>Rejects a spec or status that is too large or is not JSON.</summary>
    public static void RequireValidJson(string part, string json)
    {
        int bytes = Encoding.UTF8.GetByteCount(json);
        if (bytes > MaxJsonBytes)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the {part} is {bytes} bytes of JSON, but the limit is {MaxJsonBytes}. Store large data elsewhere and refer to it"
            );
        }

        try
        {
            JsonDocument.Parse(json, new JsonDocumentOptions { AllowDuplicateProperties = false }).Dispose();
        }
        catch (JsonException e)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the {part} is not valid JSON: {e.Message}", e);
        }
    }

    public override Task<Resource> Put(PutCustomResourceRequest request, ServerCallContext context)
    {
        string storedName = GetStoredName(request.Kind, request.Name);
        RequireValidJson("spec", request.Spec);
        return writer.SubmitAsync<Resource>(
            "PutCustomResource",
            tx =>
            {
                StringValue id = Receipts.WriteOnce(tx, context, () =>
                    new StringValue { Value = request.Id.Length == 0 ? Create(tx, storedName, request) : Update(tx, storedName, request) }
                );
                Resource written = tx.Get<Resource>(id.Value) ?? throw NotFound(request.Kind, request.Name);
                return _ => written;
            },
            context.CancellationToken
        );
    }

    public override Task<Resource> Remove(RemoveCustomResourceRequest request, ServerCallContext context)
    {
        string storedName = GetStoredName(request.Kind, request.Name);
        return writer.SubmitAsync<Resource>(
            "RemoveCustomResource",
            tx =>
            {
                StringValue id = Receipts.WriteOnce(tx, context, () => new StringValue { Value = Delete(tx, storedName, request) });
                return _ => new Resource { Id = id.Value };
            },
            context.CancellationToken
        );
    }

    private string Create(IStoreTransaction tx, string storedName, PutCustomResourceRequest request)
    {
        if (tx.GetByName<Resource>(storedName) is { } existing)
        {
            string problem = CustomResourceData.Read(existing).Deleting
                ? "is still being deleted. Wait for its cleanup, or force its removal"
                : "already exists. Update it, or choose another name";
            throw new SwarmException(SwarmErrorCode.AlreadyExists, $"{request.Kind} {request.Name} {problem}");
        }

        usage.RequireCapacity(isNew: true);
        string id = tx.Ids.NewId();
        var data = new CustomResourceData { Spec = request.Spec, Generation = 1 };
        ManagedKinds.Write(tx, CustomResourceData.StoredKind, "The application's custom resources.", storedName, data, id);
        return id;
    }

    private string Update(IStoreTransaction tx, string storedName, PutCustomResourceRequest request)
    {
        if (tx.GetByName<Resource>(storedName) is not { Kind: CustomResourceData.StoredKind } stored || stored.Id != request.Id)
        {
            throw NotFound(request.Kind, request.Name);
        }

        CustomResourceData data = CustomResourceData.Read(stored);
        if (data.Generation != request.Generation)
        {
            throw new SwarmException(
                SwarmErrorCode.OutOfSequence,
                $"{request.Kind} {request.Name} is at generation {data.Generation}, not {request.Generation}. Read it again and retry"
            );
        }

        if (Encoding.UTF8.GetByteCount(request.Spec) > Encoding.UTF8.GetByteCount(data.Spec))
        {
            usage.RequireCapacity(isNew: false);
        }

        // Allowed during deletion too, because a bad spec may be what blocks the cleanup.
        if (data.Spec != request.Spec)
        {
            data.Spec = request.Spec;
            WriteNextGeneration(tx, stored, data);
        }

        return stored.Id;
    }

    private static string Delete(IStoreTransaction tx, string storedName, RemoveCustomResourceRequest request)
    {
        if (tx.GetByName<Resource>(storedName) is not { Kind: CustomResourceData.StoredKind } stored)
        {
            throw NotFound(request.Kind, request.Name);
        }

        CustomResourceData data = CustomResourceData.Read(stored);
        if (request.Force || !data.NeedsFinalization)
        {
            tx.Remove<Resource>(stored.Id);
        }
        else if (!data.Deleting)
        {
            data.Deleting = true;
            WriteNextGeneration(tx, stored, data);
        }

        return stored.Id;
    }

    private static void WriteNextGeneration(IStoreTransaction tx, Resource stored, CustomResourceData data)
    {
        data.Generation++;
        data.Error = "";
        tx.Update(stored.WithPayload(Payloads.Pack(data)));
    }

    private static string GetStoredName(string kind, string name)
    {
        string? problem = ObjectNaming.FindResourceNameError("kind", kind) ?? ObjectNaming.FindResourceNameError("name", name);
        return problem is null
            ? CustomResourceData.GetStoredName(kind, name)
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, problem);
    }

    private static SwarmException NotFound(string kind, string name) => new(SwarmErrorCode.NotFound, $"{kind} {name} not found");
}
