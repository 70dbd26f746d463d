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
/// Gives in-process work access to its task's arguments, configuration, secrets, log, ports and health. This type is thread-safe.
/// </summary>
public class InProcessTaskContext
{
    private readonly InProcessRun? _run;
    private readonly ITaskDependencies? _dependencies;
    private Lazy<ConfigurationRoot>? _configuration;

    /// <summary>Initializes an instance for mocking. Override every member that the test uses.</summary>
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

    /// <summary>Gets the task definition as it was when the task started. Do not modify it.</summary>
    public virtual ClusterTask Task { get; }

    /// <summary>Gets the task name, made up of the service, the slot or node, and the task ID.</summary>
    public virtual string TaskName => ObjectNaming.GetName(Task);

    /// <summary>Gets the task's slot number, from 1 to the replica count, or 0 for a global service.</summary>
    public virtual ulong Slot => Task.Slot;

    /// <summary>Gets the name under which the work was registered.</summary>
    public virtual string WorkName { get; }

    /// <summary>Gets the arguments from the specification.</summary>
    public virtual IReadOnlyList<string> Arguments { get; }

    /// <summary>Gets the settings from the specification.</summary>
    public virtual IReadOnlyDictionary<string, string> Settings { get; }

    /// <summary>
    /// Gets the application's services, such as configuration, logging and the cluster client, scoped to the lifetime of the work. If the
    /// executor has no service provider, every lookup returns null.
    /// </summary>
    public virtual IServiceProvider Services { get; internal set; } = NoServices.Instance;

    /// <summary>
    /// Gets the work's configuration: the host section named after the work under
    /// <see cref="InProcessExecutorOptions.ConfigurationSection"/>, overridden by <see cref="Settings"/>. Host configuration changes take
    /// effect while the work is running. Without a host, it contains only the settings.
    /// </summary>
    public virtual IConfiguration Configuration => _configuration?.Value ?? InProcessConfiguration.Empty;

    /// <summary>Gets the task's time provider. Use it instead of the system clock, because simulations use virtual time.</summary>
    public virtual TimeProvider Time { get; }

    private InProcessRun Run => _run ?? throw NotOverridden();

    private ITaskDependencies Dependencies => _dependencies ?? throw NotOverridden();

    /// <summary>Writes text to the task's standard output, splitting it at line breaks.</summary>
    public virtual void WriteLine(string text) => Run.Log.Append(LogStream.Stdout, Encoding.UTF8.GetBytes(text));

    /// <summary>Writes text to the task's standard error, splitting it at line breaks.</summary>
    public virtual void WriteErrorLine(string text) => Run.Log.Append(LogStream.Stderr, Encoding.UTF8.GetBytes(text));

    /// <summary>
    /// Tells the cluster that the work is listening on a port on this node. Replaces any earlier report for the same port and protocol.
    /// </summary>
    /// <param name="port">The port number, 1 to 65535.</param>
    /// <param name="name">An optional port name.</param>
    /// <param name="protocol">The transport protocol.</param>
    /// <exception cref="ArgumentOutOfRangeException">The port is outside the range 1 to 65535.</exception>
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
    /// Reports the work's health. A healthy report moves a task that is waiting for one to RUNNING. An unhealthy report stops the work and
    /// marks the task FAILED, and the service's restart policy determines whether it is replaced.
    /// </summary>
    /// <param name="isHealthy">True if the work is healthy.</param>
    /// <param name="reason">A one-line explanation of why the work is unhealthy, included in the task's error.</param>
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
    /// <param name="name">The secret name. A rotated secret can also be found by its original name.</param>
    /// <returns>The content, or null if the task does not reference the secret.</returns>
    public virtual ReadOnlyMemory<byte>? GetSecret(string name) =>
        TaskReferences
            .Secrets(Task, Dependencies)
            .Where(secret => DataVersion.IsNamed(secret.Spec?.Annotations, name))
            .OrderByDescending(secret => IsExactName(secret.Spec?.Annotations, name))
            .Select(static secret => (ReadOnlyMemory<byte>?)secret.Spec.Data.Memory)
            .FirstOrDefault();

    /// <summary>Gets the content of a config that the task uses.</summary>
    /// <param name="name">The config name. A rotated config can also be found by its original name.</param>
    /// <returns>The content, or null if the task does not reference the config.</returns>
    public virtual ReadOnlyMemory<byte>? GetConfig(string name) =>
        TaskReferences
            .Configs(Task, Dependencies)
            .Where(config => DataVersion.IsNamed(config.Spec?.Annotations, name))
            .OrderByDescending(config => IsExactName(config.Spec?.Annotations, name))
            .Select(static config => (ReadOnlyMemory<byte>?)config.Spec.Data.Memory)
            .FirstOrDefault();

    /// <summary>Gets the path of a cluster volume that the task uses.</summary>
    /// <param name="name">The volume name, or <c>group:NAME</c> if the service requests a volume by group.</param>
    /// <returns>The local path, or null if the task does not use the volume.</returns>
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
    /// Sets the configuration factory. It runs lazily, because there may be thousands of tasks that never read their configuration.
    /// </summary>
    /// <returns>An object that disposes the configuration, if it was created.</returns>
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

/// <summary>Builds the configuration for an in-process task.</summary>
internal static class InProcessConfiguration
{
    /// <summary>An empty configuration.</summary>
    public static IConfiguration Empty { get; } = new ConfigurationRoot([]);

    /// <summary>Layers the task's settings over the application's configuration section for the work.</summary>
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
