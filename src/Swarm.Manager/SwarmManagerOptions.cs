// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Options for a manager.</summary>
public sealed class SwarmManagerOptions
{
    private readonly List<ManagerFeature> _features = [];

    /// <summary>Gets or sets the HOST:PORT address that this manager advertises to other nodes. Required.</summary>
    public string AdvertiseAddress { get; set; } = "";

    /// <summary>Gets or sets the store writer options.</summary>
    public StoreWriterOptions Store { get; set; } = new();

    /// <summary>Gets or sets the options for the dispatcher, which sends task assignments to nodes.</summary>
    public DispatcherOptions Dispatcher { get; set; } = new();

    /// <summary>Options for the streams that deliver network state to nodes.</summary>
    internal NetworkStreamOptions NetworkStreams { get; set; } = new();

    /// <summary>
    /// Gets or sets the number of managers to maintain while this one is the leader. Must be odd. The default is null, which disables
    /// automatic role changes.
    /// </summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int? Managers { get; set; }

    /// <summary>Options for the certificate service.</summary>
    internal CaOptions Ca { get; set; } = new();

    /// <summary>Gets or sets the client for any external CAs in the cluster settings, or null if they are not supported.</summary>
    internal IExternalCaClient? ExternalCaClient { get; set; }

    /// <summary>Options for the log broker, which forwards task logs.</summary>
    internal LogBrokerOptions LogBroker { get; set; } = new();

    /// <summary>Gets the function that finds a storage plugin by name. See <see cref="UseVolumePlugins"/>.</summary>
    internal Func<string, ControllerPlugin?> FindVolumePlugin { get; private set; } = static _ => null;

    /// <summary>
    /// Gets or sets whether this manager's node has peers. If so, they can use the control API even while they are workers. The default is
    /// false.
    /// </summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasPeers { get; set; }

    /// <summary>Gets or sets a function that binds the local agent's <c>DirectStreams</c> service, which shares the manager's port.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<Grpc.Core.ServerServiceDefinition>? BindDirectStreams { get; set; }

    /// <summary>
    /// Gets or sets the callback that restarts this manager as the sole manager at an operator's request. It must not block. The default is
    /// null, which disables the operation.
    /// </summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action? ForceNewCluster { get; set; }

    /// <summary>The timeout for a storage plugin call, after which the leader retries it.</summary>
    internal static readonly TimeSpan VolumeCallTimeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Gets or sets whether this manager helps Docker Engine workers discover each other, by forwarding their connections on TCP port 7946.
    /// Has no effect if it listens only on loopback or the cluster has no such workers. The default is true.
    /// </summary>
    public bool IntroducesDockerWorkers { get; set; } = true;

    /// <summary>The maximum number of containers per node that users can attach to cluster networks.</summary>
    internal const int MaxNetworkAttachments = 1_000;

    /// <summary>
    /// Gets or sets the factories for custom controllers, which are called at the start of each leadership term. The controllers run in
    /// order after the built-in ones and must be the same on every manager. Empty by default.
    /// </summary>
    public IReadOnlyList<Func<IController>> Controllers { get; set; } = [];

    /// <summary>
    /// Gets or sets additional task placement plugins. They run in order after the built-in ones and must be the same on every manager.
    /// Empty by default.
    /// </summary>
    public IReadOnlyList<IPlacementPlugin> PlacementPlugins { get; set; } = [];

    /// <summary>Gets or sets a replacement for <see cref="SwarmManager.DefaultFeatures"/>, so that a test can remove some.</summary>
    internal IReadOnlyList<ManagerFeature>? EnabledFeatures { get; set; }

    /// <summary>Gets or sets how long to wait before replacing an unreachable manager. Simulations vary this value.</summary>
    internal TimeSpan ReplacementDelay { get; set; } = ManagerCountMachine.ChangeDelay;

    /// <summary>
    /// Gets or sets the function that orders a certificate for a host name, or null without <see cref="UseAutomaticHttps"/>. Simulations
    /// use it to replace the ACME client.
    /// </summary>
    internal OrderCertificate? OrderCertificate { get; set; }

    /// <summary>Gets the function that asks the CA when to renew a certificate, or null without the real ACME client.</summary>
    internal GetRenewalInfo? GetRenewalInfo { get; private set; }

    /// <summary>Gets the wrapper set by <see cref="WrapStoreMailbox"/>.</summary>
    internal Func<Mailbox, Mailbox> StoreMailbox { get; private set; } = static mailbox => mailbox;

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
        _features.RemoveAll(other => other.GetType() == feature.GetType() && other.Name == feature.Name);

        // A worker must report a conflict now, not when it is promoted.
        ManagerFeature[] all = [.. CreateFeatures(), feature];
        _ = new ReservedKinds(all);
        _ = new FeatureRoles(all);
        _features.Add(feature);
    }

    /// <summary>Gets the full names of the features' critical methods, for <c>CallerRules.CriticalFeatureMethods</c>.</summary>
    public IReadOnlyList<string> GetCriticalMethods() =>
        [.. CreateFeatures().SelectMany(static f => f.Declared.Methods).Where(static m => m.Value.IsCritical).Select(static m => m.Key)];

    /// <summary>Gets the metrics that the features declare.</summary>
    public IReadOnlyList<ClusterGauge> GetGauges() => [.. CreateFeatures().SelectMany(static feature => feature.Declared.Gauges)];

    /// <summary>
    /// Wraps the store's mailbox, which lets tests run controllers on a different clock from Raft, leases and certificates.
    /// </summary>
    /// <param name="wrap">Returns the mailbox to use.</param>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void WrapStoreMailbox(Func<Mailbox, Mailbox> wrap) => StoreMailbox = wrap;

    /// <summary>Lets the manager request certificates from the external CAs in the cluster settings, using the CFSSL protocol.</summary>
    /// <param name="credentials">Returns the node's current credentials, with which it authenticates to the CA.</param>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void UseExternalCas(Func<NodeCredentials?> credentials) => ExternalCaClient ??= new CfsslCaClient(credentials);

    /// <summary>Lets the manager order certificates for published host names from an ACME CA, such as Let's Encrypt.</summary>
    /// <remarks>For a manager that you create yourself. In a hosted node, call <c>AddAutomaticHttps</c> instead.</remarks>
    public void UseAutomaticHttps()
    {
        if (OrderCertificate is null)
        {
            OrderCertificate = AcmeClient.OrderAsync;
            GetRenewalInfo = AcmeClient.GetRenewalInfoAsync;
        }
    }

    /// <summary>Lets the manager create, attach and delete cluster volumes.</summary>
    /// <param name="plugins">
    /// This machine's storage plugins. Every manager needs the same ones, since any can become the leader. Dispose them after the manager.
    /// </param>
    /// <exception cref="ArgumentNullException"><paramref name="plugins"/> is null.</exception>
    /// <remarks>For a manager that you create yourself. In a hosted node, call <c>AddVolumePlugin</c> instead.</remarks>
    public void UseVolumePlugins(IVolumePlugins plugins)
    {
        ArgumentNullException.ThrowIfNull(plugins);
        FindVolumePlugin = name => plugins.Find(name) is { } invoker ? new ControllerPlugin(invoker) : null;
    }

    /// <summary>Lists the features for one manager.</summary>
    internal IReadOnlyList<ManagerFeature> CreateFeatures() => [.. EnabledFeatures ?? SwarmManager.DefaultFeatures, .. _features];

    /// <summary>Validates the options.</summary>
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

    /// <summary>Validates the options that don't depend on the node.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void ValidateLimits()
    {
        Store.Validate();
        Dispatcher.Validate();
        NetworkStreams.Validate();
        Ca.Validate();
        LogBroker.Validate();
    }
}
