// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Runtime.Versioning;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Internal;

namespace Swarm.Runtime.Docker;

/// <summary>Options for <see cref="DockerExecutor"/>.</summary>
public sealed class DockerExecutorOptions
{
    /// <summary>The default engine address on Linux and macOS.</summary>
    public const string DefaultEndpoint = "unix:///var/run/docker.sock";

    internal const string Endpoints = "unix:///path, npipe:////./pipe/name, tcp://host:port, http://host:port or https://host:port";

    /// <summary>
    /// The engine address: <c>unix:///path</c>, <c>npipe:////./pipe/name</c>, <c>tcp://host:port</c>, <c>http://host:port</c> or
    /// <c>https://host:port</c>. If null (the default), falls back to DOCKER_HOST, then the current Docker CLI context, then
    /// <see cref="DefaultEndpoint"/> (on Windows, the <c>docker_engine</c> pipe). TLS is used for <c>https</c>, and for <c>tcp</c> when
    /// <see cref="CertificateDirectory"/> or DOCKER_TLS_VERIFY is set. The default <c>tcp</c> port is 2375, or 2376 with TLS.
    /// </summary>
    public Uri? Endpoint { get; set; }

    /// <summary>
    /// The directory containing the TLS files, in the Docker CLI's layout. If null (the default), DOCKER_CERT_PATH or <c>~/.docker</c> is
    /// used.
    /// <list type="bullet">
    /// <item><c>ca.pem</c>: the trusted CAs. If it is missing, the system trust store is used.</item>
    /// <item><c>cert.pem</c> and <c>key.pem</c>: the client certificate and its key. Provide both or neither.</item>
    /// </list>
    /// The files are reloaded on reconnect. The engine's certificate is always validated.
    /// </summary>
    public string? CertificateDirectory { get; set; }

    /// <summary>
    /// The ID of the node that owns the containers. The executor only modifies containers labeled with this node. If null (the default),
    /// every ID passed to <see cref="IExecutor.ConfigureAsync"/> is used.
    /// </summary>
    public string? NodeId { get; set; }

    /// <summary>
    /// The Engine API version, such as <c>1.41</c>. The minimum is 1.24. If null (the default), the newest version that both the engine and
    /// this executor support is used.
    /// </summary>
    public string? ApiVersion { get; set; }

    /// <summary>
    /// How long a pull can stall before the node falls back to its local copy of the image. Without a local copy, the pull fails after ten
    /// times this duration. Default: 5 s. Range: 100 ms to 10 min.
    /// </summary>
    public TimeSpan PullStallTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The timeout for each engine call, for opening a stream, and for a file transfer or a finite log to make progress. Default: 1 min.
    /// Range: 1 s to 1 h.
    /// </summary>
    public TimeSpan CallTimeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>The delay before reconnecting to the engine. Default: 1 s. Range: 10 ms to 1 min.</summary>
    internal TimeSpan ReconnectDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The stop grace period for containers that do not specify one. Default: 10 s. Must not be negative.</summary>
    public TimeSpan StopGracePeriod { get; set; } = SwarmDefaults.StopGracePeriod;

    /// <summary>
    /// A tmpfs directory for the secret and config files that containers mount, with one subdirectory per node. It is created if missing,
    /// and services with such files are rejected unless the engine sees it at the same path. If null (the default), a directory under /run
    /// or /dev/shm is used if the engine sees it and this process can set the files' owners. Otherwise, the files are copied into the
    /// containers, which stores a service's secrets on the engine's disk. Runs and sandboxes always keep theirs in memory.
    /// </summary>
    public string? SecretsDirectory
    {
        get;
        [SupportedOSPlatform("linux")]
        set;
    }

    /// <summary>
    /// The path of the Unix socket on which this application serves the Docker API (<c>MapDockerEngineApi</c>). Tasks, and containers
    /// created through that API, get this socket when they mount the engine's, so that tools can reach the cluster. The mount survives an
    /// application restart on Linux 5.8 or later with shared mount propagation, as under systemd. Elsewhere, restart those services and
    /// containers after restarting the application. The engine must see the socket's directory at the same path. If null (the default),
    /// mounts are left unchanged.
    /// </summary>
    public string? ApiSocket
    {
        get;
        [SupportedOSPlatform("linux")]
        set;
    }

    /// <summary>
    /// The container runtimes that tasks may select, such as <c>runsc</c>. Each must also be registered with the engine. Default: none.
    /// </summary>
    public IList<string> AllowedRuntimes { get; } = [];

    /// <summary>The exact paths of the devices that tasks may share, such as <c>/dev/fuse</c>. Default: none.</summary>
    public IList<string> AllowedDevices { get; } = [];

    /// <summary>Whether tasks may run privileged containers, which can take over this node. Default: false.</summary>
    public bool AllowPrivileged { get; set; }

    /// <summary>
    /// The disk limit for runs and sandboxes that set none. If the engine has no quotas, the node samples their usage, and kills the
    /// programs of one that grows beyond it. Its files are kept. Default: 10 GiB. Range: 1 MiB to 1 PiB, or 0 for no limit.
    /// </summary>
    public long SandboxDiskLimitBytes { get; set; } = 10L << 30;

    /// <summary>The maximum number of bytes in an output line. Longer lines are split. Default: 16 KiB. Range: 64 bytes to 1 MiB.</summary>
    public int MaxLogLineBytes { get; set; } = 16 * 1024;

    /// <summary>The maximum number of containers created or started concurrently. Default: 16. Range: 1 to 1,000.</summary>
    public int MaxConcurrentStarts { get; set; } = 16;

    /// <summary>The maximum number of concurrent image pulls. Default: 3. Range: 1 to 100.</summary>
    public int MaxConcurrentPulls { get; set; } = 3;

    /// <summary>
    /// Gets the address that an executor with these options would use, applying the defaults of <see cref="Endpoint"/>. Does not connect.
    /// </summary>
    /// <exception cref="ArgumentException">An option, <c>DOCKER_HOST</c> or the Docker context is invalid.</exception>
    public Uri ResolveEndpoint() => new DockerEngineConnector(this).Endpoint;

    /// <summary>Gets or sets how long a parked container waits for the next request. Must exceed the interval of lease renewals.</summary>
    internal TimeSpan ParkTime { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>Gets or sets the current boot ID, or null to read it from the Linux kernel.</summary>
    internal string? BootId { get; set; }

    /// <summary>Gets or sets the callback that opens a guest executable by name, or returns null if this build lacks it.</summary>
    internal Func<string, Stream?> OpenGuest { get; set; } = typeof(DockerExecutorOptions).Assembly.GetManifestResourceStream;

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range. The message names the option.</exception>
    internal void Validate()
    {
        Check(Endpoint is null || (Endpoint.IsAbsoluteUri && EngineAddress.IsKnown(Endpoint)), nameof(Endpoint), $"must be {Endpoints}");
        Check(
            CertificateDirectory is null || (Path.IsPathFullyQualified(CertificateDirectory) && Endpoint?.Scheme != "http"),
            nameof(CertificateDirectory),
            "must be an absolute path and cannot be used with a plain http Endpoint"
        );
        Check(
            ApiVersion is null
                || (Version.TryParse(ApiVersion, out Version? version) && version >= new Version(1, 24) && version.Build < 0),
            nameof(ApiVersion),
            "must be a version such as 1.41, and at least 1.24"
        );
        CheckTime(PullStallTimeout, TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10), nameof(PullStallTimeout));
        CheckTime(CallTimeout, TimeSpan.FromSeconds(1), TimeSpan.FromHours(1), nameof(CallTimeout));
        CheckTime(ReconnectDelay, TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(1), nameof(ReconnectDelay));
        Check(StopGracePeriod >= TimeSpan.Zero, nameof(StopGracePeriod), "must not be negative");
        Check(
            SecretsDirectory is null || Path.IsPathFullyQualified(SecretsDirectory),
            nameof(SecretsDirectory),
            "must be an absolute path"
        );
        Check(ApiSocket is null || Path.IsPathFullyQualified(ApiSocket), nameof(ApiSocket), "must be an absolute path");
        Check(SecretsDirectory is null || OperatingSystem.IsLinux(), nameof(SecretsDirectory), "is only supported on Linux. Remove it");
        Check(ApiSocket is null || OperatingSystem.IsLinux(), nameof(ApiSocket), "is only supported on Linux. Remove it");
        Check(AllowedRuntimes.All(ContainerSettings.IsName), nameof(AllowedRuntimes), "must contain names such as runsc");
        Check(AllowedDevices.All(SharedDevice.IsSource), nameof(AllowedDevices), "must contain exact paths such as /dev/fuse");
        Check(
            SandboxDiskLimitBytes == 0 || ContainerSettings.IsDiskLimit(SandboxDiskLimitBytes),
            nameof(SandboxDiskLimitBytes),
            "must be 0 or between 1 MiB and 1 PiB"
        );
        Check(MaxLogLineBytes is >= 64 and <= 1024 * 1024, nameof(MaxLogLineBytes), "must be between 64 and 1048576");
        Check(MaxConcurrentStarts is >= 1 and <= 1000, nameof(MaxConcurrentStarts), "must be between 1 and 1000");
        Check(MaxConcurrentPulls is >= 1 and <= 100, nameof(MaxConcurrentPulls), "must be between 1 and 100");
    }

    private static void CheckTime(TimeSpan value, TimeSpan min, TimeSpan max, string name) =>
        Check(value >= min && value <= max, name, string.Create(CultureInfo.InvariantCulture, $"must be between {min} and {max}"));

    private static void Check(bool fine, string name, string rule)
    {
        if (!fine)
        {
            throw new ArgumentException($"{nameof(DockerExecutorOptions)}.{name} {rule}.");
        }
    }
}
