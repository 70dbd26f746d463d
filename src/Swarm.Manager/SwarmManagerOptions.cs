// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Options for a manager.</summary>
public sealed class SwarmManagerOptions
{
    private readonly List<ManagerFeature> _features = [];

    /// <summary>The address at which other nodes reach this manager, as HOST:PORT. Other nodes receive this address. Required.</summary>
    public string AdvertiseAddress { get; set; } = "";

    /// <summary>Options for the writer of the store.</summary>
    public StoreWriterOptions Store { get; set; } = new();

    /// <summary>Options for the dispatcher, which assigns tasks to nodes.</summary>
    public DispatcherOptions Dispatcher { get; set; } = new();

    /// <summary>Options for the streams on which nodes receive the content of their networks.</summary>
    internal NetworkStreamOptions NetworkStreams { get; set; } = new();

    /// <summary>The number of managers that this manager keeps while it is the leader. It is odd. Default: null, so no role changes.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int? Managers { get; set; }

    /// <summary>Options for the certificate service.</summary>
    internal CaOptions Ca { get; set; } = new();

    /// <summary>
    /// Connects to external certificate authorities, if the settings of the cluster name any. Default: null. A <c>SwarmNode</c> then uses
    /// the protocol of CFSSL.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IExternalAuthority? ExternalAuthority { get; set; }

    /// <summary>Options for the log broker, which forwards task logs.</summary>
    internal LogBrokerOptions LogBroker { get; set; } = new();

    /// <summary>Options for requests of clients that nodes execute: programs in tasks, and measurements of tasks.</summary>
    internal NodeRequestOptions NodeRequests { get; set; } = new();

    /// <summary>
    /// The storage plugins of this machine, for cluster volumes. All managers need the same plugins, because each of them can become the
    /// leader. The caller disposes them after the manager. Default: null, which means none.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IVolumePlugins? VolumePlugins { get; set; }

    /// <summary>Whether the node of this manager has peers. Other peers can then use the control API, also as workers. Default: false.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasPeers { get; set; }

    /// <summary>
    /// Begins to start this manager again as the only one, when an operator requests it. It must return immediately. Default: null, which
    /// means that this manager has no such call.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action? ForceNewCluster { get; set; }

    /// <summary>The timeout for a call to a storage plugin. The leader repeats the call. More than zero. Default: 1 min.</summary>
    public TimeSpan VolumeCallTimeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>Options for the introduction of Docker Engines to each other. They have no effect on a manager in memory.</summary>
    public WorkerIntroductionOptions WorkerIntroduction { get; set; } = new();

    /// <summary>
    /// The maximum number of containers on one node that users attached to networks of the cluster. At least 1. Default: 1,000.
    /// </summary>
    public int MaxNetworkAttachments { get; set; } = 1_000;

    /// <summary>
    /// Functions that create the controllers of the application. The leader calls them at the start of each leadership term. These
    /// controllers run after the controllers that every manager has, in this order. All managers must have the same controllers. Default:
    /// none.
    /// </summary>
    public IReadOnlyList<Func<IController>> Controllers { get; set; } = [];

    /// <summary>
    /// Additional plugins that select the nodes for tasks. They run after the plugins that every manager has, in this order. All managers
    /// must have the same plugins. Default: none.
    /// </summary>
    public IReadOnlyList<IPlacementPlugin> PlacementPlugins { get; set; } = [];

    /// <summary>Gets or sets a replacement for <see cref="SwarmManager.DefaultFeatures"/>, so that a test can remove some.</summary>
    internal IReadOnlyList<ManagerFeature>? EnabledFeatures { get; set; }

    /// <summary>Gets or sets the time before a manager that is not reachable is replaced. A simulation varies it.</summary>
    internal TimeSpan ReplacementDelay { get; set; } = ManagerCountMachine.ChangeDelay;

    /// <summary>Gets or sets the function that requests the certificate of a host name. A simulation replaces the ACME client.</summary>
    internal Func<AcmeSettings, string, string, TimeProvider, CancellationToken, Task<AcmeResult>> OrderCertificate { get; set; } =
        AcmeClient.OrderAsync;

    /// <summary>Gets the function of <see cref="WrapStoreMailbox"/>.</summary>
    internal Func<Mailbox, Mailbox> StoreMailbox { get; private set; } = static mailbox => mailbox;

    /// <summary>Gets the application's reactors, by name.</summary>
    internal SortedDictionary<string, Func<IReactor>> Reactors { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the functions that add the application's reconcilers to a manager, by resource kind.</summary>
    internal SortedDictionary<string, Action<BuiltInContext>> Reconcilers { get; } = new(StringComparer.Ordinal);

    /// <summary>Adds the reconciler for a kind of custom resource, replacing any earlier one. The instance must be thread-safe.</summary>
    /// <exception cref="ArgumentOutOfRangeException">An option is out of range.</exception>
    public void AddReconciler<TSpec, TStatus>(
        ResourceKind<TSpec, TStatus> kind,
        IReconciler<TSpec, TStatus> reconciler,
        Action<ReconcilerOptions>? configure = null
    )
        where TSpec : class
        where TStatus : class
    {
        ArgumentNullException.ThrowIfNull(kind);
        ArgumentNullException.ThrowIfNull(reconciler);
        var options = new ReconcilerOptions();
        configure?.Invoke(options);
        options.Validate();
        Reconcilers[kind.Name] = manager => CustomResourceFeature.AddReconciler(manager, kind, reconciler, options);
    }

    /// <summary>Adds a feature, replacing any earlier one with the same type and name.</summary>
    /// <exception cref="ArgumentException">Its name, kinds or methods are invalid, or belong to Swarm or another feature.</exception>
    public void AddFeature(ManagerFeature feature)
    {
        ArgumentNullException.ThrowIfNull(feature);
        ArgumentOutOfRangeException.ThrowIfLessThan(feature.MaxBusyTurns, 1);
        _features.RemoveAll(other => other.GetType() == feature.GetType() && other.Name == feature.Name);

        // A worker must report a conflict now, not when it is promoted.
        ManagerFeature[] all = [.. CreateFeatures(), feature];
        _ = new ReservedKinds(all);
        _ = new FeatureRoles(all);
        _features.Add(feature);
    }

    /// <summary>Gets the default sandbox feature, and the features that <see cref="AddFeature"/> has added.</summary>
    public IReadOnlyList<ManagerFeature> GetFeatures() => [.. CreateFeatures().Where(static feature => feature is not BuiltInFeature)];

    /// <summary>Adds a reactor, replacing any earlier one with the same name.</summary>
    /// <param name="name">Identifies the reactor in the log and the health check.</param>
    /// <param name="create">Called at the start of each leadership term, and after each failure.</param>
    public void AddReactor(string name, Func<IReactor> create)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(create);
        Reactors[name] = create;
    }

    /// <summary>
    /// Wraps the mailbox of the store. So a test can give the controllers another clock than Raft, leases and certificates.
    /// </summary>
    /// <param name="wrap">Returns the mailbox to use.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void WrapStoreMailbox(Func<Mailbox, Mailbox> wrap) => StoreMailbox = wrap;

    /// <summary>Lists the features for one manager.</summary>
    internal IReadOnlyList<ManagerFeature> CreateFeatures() => [.. EnabledFeatures ?? SwarmManager.DefaultFeatures, .. _features];

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is missing or out of range. The message names the option.</exception>
    internal void Validate()
    {
        if (AdvertiseAddress.Length == 0)
        {
            throw new ArgumentException(
                $"{nameof(AdvertiseAddress)} is empty. Set it to the HOST:PORT at which other nodes reach this manager."
            );
        }

        ValidateLimits();
    }

    /// <summary>Checks the values that do not depend on the node.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void ValidateLimits()
    {
        Store.Validate();
        Dispatcher.Validate();
        NetworkStreams.Validate();
        Ca.Validate();
        LogBroker.Validate();
        NodeRequests.Validate();
        OptionCheck.Positive(VolumeCallTimeout, nameof(VolumeCallTimeout));
        OptionCheck.AtLeast(MaxNetworkAttachments, 1, nameof(MaxNetworkAttachments));
        WorkerIntroduction.Validate();
    }
}
