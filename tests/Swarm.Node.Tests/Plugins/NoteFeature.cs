// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Hosting.Tests;

/// <summary>Stores notes, which its controller then fills in. Some names trigger bugs.</summary>
internal sealed class NoteFeature : ManagerFeature
{
    public const string Kind = "test.note";
    public const string DraftKind = "test.draft";

    private static readonly Marshaller<string> Text = new(text => Encoding.UTF8.GetBytes(text), bytes => Encoding.UTF8.GetString(bytes));

    public static Method<string, string> Add { get; } = new(MethodType.Unary, "test.Notes", "Add", Text, Text);

    public static Method<string, string> Undeclared { get; } = new(MethodType.Unary, "test.Notes", "Undeclared", Text, Text);

    public FeatureContext Context { get; private set; } = null!;

    public FeatureCaller? LastCaller { get; private set; }

    public override string Name => "notes";

    public static Resource Create(string name, string kind = Kind) =>
        new()
        {
            Id = name,
            Kind = kind,
            Annotations = new() { Name = name },
        };

    public override void Configure(FeatureBuilder builder)
    {
        builder.AddKind(Kind);
        builder.AddKind(DraftKind, isBackedUp: false, isPrivate: false);
        builder.AddMethod(Add.FullName, new MethodPolicy(AllowedCallers.Worker | AllowedCallers.Client));
        builder.AddController(static _ => new Filler());
        builder.OnStarting = OnStarting;
        builder.ToBackup = ToBackup;
        builder.GetRestoreOrder = GetRestoreOrder;
        builder.OnRestored = OnRestored;
        Func<Resource, Resource, RestoreMerge> defaultMerge = builder.Merge;
        builder.Merge = (stored, restored) => Merge(stored, defaultMerge(stored, restored));
    }

    private static Resource? ToBackup(Resource resource) =>
        resource.Id switch
        {
            "temporary" => null,
            "backup-bug" => throw new FormatException("bad note"),
            "backup-blank" => new Resource(),
            _ => resource,
        };

    private static long GetRestoreOrder(Resource resource)
    {
        resource.Annotations.Labels["scribble"] = "must not be restored";
        return resource.Id == "order-bug" ? throw new FormatException("bad note") : 0;
    }

    private static RestoreMerge Merge(Resource stored, RestoreMerge byDefault) =>
        stored.Id switch
        {
            "merge-bug" => throw new FormatException("bad note"),
            "merge-null" => null!,
            "merge-write-bug" => new RestoreMerge(static _ => throw new FormatException("bad note")),
            _ => byDefault,
        };

    private static void OnRestored(IStoreTransaction tx, IStoreReader backup)
    {
        if (backup.Get<Resource>("restored-bug") is not null)
        {
            throw new FormatException("bad note");
        }
    }

    private void OnStarting(FeatureContext context)
    {
        Context = context;
        context.AddService(ServerServiceDefinition.CreateBuilder().AddMethod(Add, AddAsync).AddMethod(Undeclared, AddAsync).Build());
    }

    private async Task<string> AddAsync(string name, ServerCallContext call)
    {
        ArgumentOutOfRangeException.ThrowIfEqual(name, "handler-bug");
        LastCaller = FeatureCaller.From(call);
        StringValue? result = null;
        await Context.SubmitAsync("add", tx => result = Context.WriteOnce(tx, call, () => Write(tx)), call.CancellationToken);
        return name == "null-response" ? null! : result!.Value;

        StringValue Write(IStoreTransaction tx)
        {
            tx.Create(Create(name, name == "draft" ? DraftKind : Kind));
            return new StringValue { Value = name };
        }
    }

    private sealed class Filler : IController
    {
        public string Name => "filler";

        public void Initialize(IControllerInitContext context) { }

        public void OnChanged(in StoreChange change, IStoreReader head) { }

        public bool Reconcile(IControllerContext context)
        {
            if (context.Head.Get<Resource>("controller-bug") is not null)
            {
                throw new FormatException("bad note");
            }

            Resource[] empty = [.. context.Head.All<Resource>().Where(static r => r is { Kind: Kind or DraftKind, Payload: null })];
            return !empty.All(note => context.TryUpdate(tx => tx.Update(note.WithPayload(Any.Pack(new StringValue { Value = "text" })))));
        }
    }
}
