// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Runtime;

/// <summary>
/// Gives work inside the application access to its task: arguments, configuration, secrets, log, ports and health. Thread-safe.
/// </summary>
public class InProcessTaskContext
{
    private readonly InProcessRun? _run;
    private readonly ITaskDependencies? _dependencies;
    private Lazy<ConfigurationRoot>? _configuration;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected InProcessTaskContext()
        : this(new ClusterTask(), new InProcessSpec(), run: null, dependencies: null, TimeProvider.System) { }

    internal InProcessTaskContext(
        ClusterTask task,
        InProcessSpec spec,
        InProcessRun? run,
        ITaskDependencies? dependencies,
        TimeProvider time
    )
    {
        Task = task;
        _run = run;
        _dependencies = dependencies;
        Time = time;
        WorkName = spec.Name;
        Arguments = [.. spec.Args];
        Settings = new SortedDictionary<string, string>(spec.Settings, StringComparer.Ordinal);
    }

    /// <summary>The definition of the task at its start. Do not change it.</summary>
    public virtual ClusterTask Task { get; }

    /// <summary>The name of the task. It contains the service, the slot or node, and the task id.</summary>
    public virtual string TaskName => ObjectNaming.GetName(Task);

    /// <summary>The number of the task's slot, from 1 to the number of replicas. 0 for a global service.</summary>
    public virtual ulong Slot => Task.Slot;

    /// <summary>The registered name of the work.</summary>
    public virtual string WorkName { get; }

    /// <summary>The arguments from the specification.</summary>
    public virtual IReadOnlyList<string> Arguments { get; }

    /// <summary>The settings from the specification.</summary>
    public virtual IReadOnlyDictionary<string, string> Settings { get; }

    /// <summary>
    /// The services of the application, in a scope that ends with the work. Examples are its configuration, its loggers and the cluster
    /// client. If the executor has no services, each request returns null.
    /// </summary>
    public virtual IServiceProvider Services { get; internal set; } = NoServices.Instance;

    /// <summary>
    /// The configuration of the work. It contains the host's section with the name of the work, below
    /// <see cref="InProcessExecutorOptions.ConfigurationSection"/>. <see cref="Settings"/> override its values. Changes of the host's
    /// configuration apply while the work runs. Without an application, the configuration contains only the settings.
    /// </summary>
    public virtual IConfiguration Configuration => _configuration?.Value ?? InProcessConfiguration.Empty;

    /// <summary>The clock of the task. Use it instead of the system clock, because simulations use virtual time.</summary>
    public virtual TimeProvider Time { get; }

    private InProcessRun Run => _run ?? throw NotOverridden();

    private ITaskDependencies Dependencies => _dependencies ?? throw NotOverridden();

    /// <summary>Writes text to the standard output of the task. Text with line breaks becomes several lines.</summary>
    public virtual void WriteLine(string text) => Run.Log.Append(LogStream.Stdout, Encoding.UTF8.GetBytes(text));

    /// <summary>Writes text to the error output of the task. Text with line breaks becomes several lines.</summary>
    public virtual void WriteErrorLine(string text) => Run.Log.Append(LogStream.Stderr, Encoding.UTF8.GetBytes(text));

    /// <summary>
    /// Reports to the cluster that the work listens on a port of the node. A second report for the same port and protocol replaces the
    /// first.
    /// </summary>
    /// <param name="port">The port number, 1 to 65535.</param>
    /// <param name="name">The name of the port. Can be empty.</param>
    /// <param name="protocol">The protocol of the port.</param>
    /// <exception cref="ArgumentOutOfRangeException">The port is not from 1 to 65535.</exception>
    /// <exception cref="SwarmException">ResourceExhausted: the task has already reported the maximum number of ports.</exception>
    public virtual void ReportPort(int port, string name = "", PortConfig.Types.Protocol protocol = PortConfig.Types.Protocol.Tcp)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(port, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, 65535);
        Run.ReportPort(
            new PortConfig
            {
                Name = name,
                Protocol = protocol,
                TargetPort = (uint)port,
                PublishedPort = (uint)port,
                PublishMode = PortConfig.Types.PublishMode.Host,
            }
        );
    }

    /// <summary>
    /// Reports the health of the work. If the task waits for the first healthy report, this report makes it RUNNING. An unhealthy report
    /// stops the work and makes the task FAILED. The restart policy of the service then decides about a replacement.
    /// </summary>
    /// <param name="isHealthy">True if the work is healthy.</param>
    /// <param name="reason">The reason why the work is unhealthy, in one line. It becomes part of the task's error.</param>
    public virtual void ReportHealth(bool isHealthy, string reason = "")
    {
        if (isHealthy)
        {
            Run.ReportHealthy();
        }
        else
        {
            Run.ReportUnhealthy(reason);
        }
    }

    /// <summary>Gets the content of a secret that the task uses.</summary>
    /// <param name="name">The name of the secret. For a later version of a secret, the name of the first version also works.</param>
    /// <returns>The content. Null if the task uses no secret with this name.</returns>
    public virtual ReadOnlyMemory<byte>? GetSecret(string name) =>
        TaskReferences
            .Secrets(Task, Dependencies)
            .Where(secret => DataVersion.IsNamed(secret.Spec?.Annotations, name))
            .OrderByDescending(secret => IsExactName(secret.Spec?.Annotations, name))
            .Select(static secret => (ReadOnlyMemory<byte>?)secret.Spec.Data.Memory)
            .FirstOrDefault();

    /// <summary>Gets the content of a config that the task uses.</summary>
    /// <param name="name">The name of the config. For a later version of a config, the name of the first version also works.</param>
    /// <returns>The content. Null if the task uses no config with this name.</returns>
    public virtual ReadOnlyMemory<byte>? GetConfig(string name) =>
        TaskReferences
            .Configs(Task, Dependencies)
            .Where(config => DataVersion.IsNamed(config.Spec?.Annotations, name))
            .OrderByDescending(config => IsExactName(config.Spec?.Annotations, name))
            .Select(static config => (ReadOnlyMemory<byte>?)config.Spec.Data.Memory)
            .FirstOrDefault();

    /// <summary>Gets the path of a cluster volume that the task uses.</summary>
    /// <param name="name">The name of the volume, or <c>group:NAME</c> if the service requests any volume of a group.</param>
    /// <returns>The path on this node. Null if the task uses no volume with this name.</returns>
    public virtual string? GetVolumePath(string name) =>
        Task.GetVolumes()
            .Where(volume => string.Equals(volume.Source, name, StringComparison.OrdinalIgnoreCase))
            .Select(volume => Dependencies.GetVolumePath(volume.Id))
            .FirstOrDefault();

    private static NotSupportedException NotOverridden() =>
        new("This test double is not a running task. Override every member that the test uses.");

    private static bool IsExactName(Annotations? annotations, string name) =>
        string.Equals(annotations?.Name, name, StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Sets the function that creates the configuration. It runs on first use, because thousands of tasks may never read their
    /// configuration.
    /// </summary>
    /// <returns>Disposes the configuration if it was created.</returns>
    internal IDisposable UseConfiguration(Func<ConfigurationRoot> make)
    {
        var configuration = new Lazy<ConfigurationRoot>(make);
        _configuration = configuration;
        return new ConfigurationDisposer(configuration);
    }

    private sealed class ConfigurationDisposer(Lazy<ConfigurationRoot> configuration) : IDisposable
    {
        public void Dispose()
        {
            if (configuration.IsValueCreated)
            {
                configuration.Value.Dispose();
            }
        }
    }

    private sealed class NoServices : IServiceProvider
    {
        public static readonly NoServices Instance = new();

        public object? GetService(Type serviceType) => null;
    }
}

/// <summary>Creates the configuration for the work of one task.</summary>
internal static class InProcessConfiguration
{
    /// <summary>An empty configuration.</summary>
    public static IConfiguration Empty { get; } = new ConfigurationRoot([]);

    /// <summary>Creates a configuration from the application's section for the work. The task's settings override its values.</summary>
    public static ConfigurationRoot Create(InProcessExecutorOptions options, string work, IReadOnlyDictionary<string, string> settings)
    {
        var builder = new ConfigurationBuilder();
        if (options.Services?.GetService<IConfiguration>() is { } host)
        {
            builder.AddConfiguration(host.GetSection(ConfigurationPath.Combine(options.ConfigurationSection, work)));
        }

        builder.AddInMemoryCollection(settings.Select(static setting => KeyValuePair.Create(setting.Key, (string?)setting.Value)));
        return (ConfigurationRoot)builder.Build();
    }
}
