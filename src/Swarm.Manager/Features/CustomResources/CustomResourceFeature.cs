// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Provides application-defined resource kinds and runs their reconcilers.</summary>
internal sealed class CustomResourceFeature : BuiltInFeature
{
    private readonly CustomResourceUsage _usage = new();

    public override IReadOnlyList<string> ResourceKinds => [CustomResourceData.StoredKind];

    public override IReadOnlyList<string> BackupKinds => ResourceKinds;

    public static void AddReconciler<TSpec, TStatus>(
        BuiltInContext manager,
        ResourceKind<TSpec, TStatus> kind,
        IReconciler<TSpec, TStatus> reconciler,
        ReconcilerOptions options
    )
        where TSpec : class
        where TStatus : class
    {
        Mailbox mailbox = manager.CreateMailbox($"reconciler-{kind.Name}");

        // Shared by all leadership terms, because a hung call can outlive its term.
        var calls = new ApplicationCalls(manager.Mailboxes);
        CustomResourceUsage usage = manager.Admission.Features.OfType<CustomResourceFeature>().Single()._usage;
        manager.AddReactor(mailbox, () => new ReconcilerReactor<TSpec, TStatus>(kind, reconciler, options, manager, mailbox, calls, usage));
    }

    public override IReadOnlyList<Func<IController>> GetControllers(ServiceAdmission admission) => [() => _usage];

    public override void AddTo(BuiltInContext manager)
    {
        manager.LeaderServices.Add("swarm.ext.v1.CustomResources", () =>
            CustomResources.BindService(new CustomResourceService(manager.Writer, _usage))
        );
        foreach (Action<BuiltInContext> add in manager.Options.Reconcilers.Values)
        {
            add(manager);
        }

        Mailbox mailbox = manager.CreateMailbox("missing-reconcilers");
        manager.AddReactor(mailbox, () => new MissingReconcilerCheck(manager, mailbox));
    }
}
