// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Contracts;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

public static partial class WorkloadBuilderExtensions
{
    /// <summary>Limits the number of processes and threads. Default: 256.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="count">At least 1. In a sandbox, each running command takes one extra.</param>
    [Pure]
    public static T MaxProcesses<T>(this T builder, int count)
        where T : WorkloadBuilder, IContainerWorkload
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        return builder.Container(c => c.Configure(spec => spec.PidsLimit = count));
    }

    /// <summary>
    /// Bounds disk use on any engine: the root file system becomes read-only, and only <c>/tmp</c>, the image's volumes and the given
    /// directories are writable. They start empty, and count toward the memory limit. Each can take half of it.
    /// </summary>
    /// <remarks>
    /// Each directory is a separate file system, so files can't be renamed between them. <c>/etc/hostname</c>, <c>/etc/hosts</c> and
    /// <c>/etc/resolv.conf</c> become read-only too. Input files, <c>Collect</c> and <c>Files</c> work as usual in the writable
    /// directories.
    /// </remarks>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="directories">Absolute paths, such as the working directory.</param>
    [Pure]
    public static T InMemory<T>(this T builder, params string[] directories)
        where T : WorkloadBuilder, IContainerWorkload
    {
        ArgumentNullException.ThrowIfNull(directories);
        if (Array.Find(directories, static path => path is not ['/', _, ..] || path.Any(char.IsControl)) is { } invalid)
        {
            throw new ArgumentException($"'{invalid}' is not an absolute path below the root.", nameof(directories));
        }

        return builder.Container(c =>
            c.Configure(spec =>
                spec.Labels[ContainerSettings.InMemoryLabel] = string.Join(
                    '\n',
                    [.. ContainerSettings.GetMemoryDirectories(spec) ?? ["/tmp"], .. directories]
                )
            )
        );
    }

    /// <summary>Lets a container reach specific domains over HTTP and TLS, through a proxy on its node. This needs no root.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="domains">
    /// Up to 256 entries, such as <c>example.com</c>, <c>*.example.com</c> for its subdomains, or <c>*</c> for every name. They allow ports
    /// 80 and 443, unless they have a port such as <c>:8443</c>. An IP address or CIDR range allows every port. Calls are cumulative.
    /// </param>
    /// <remarks>
    /// <para>
    /// A name that resolves to a node or a private address is refused unless its range is allowed too. Programs that ignore the usual proxy
    /// variables reach nothing. Pass no entries to start closed, and call <see cref="Sandbox.SetAllowedDomainsAsync"/> later.
    /// </para>
    /// <para>
    /// The node sets HTTP_PROXY, HTTPS_PROXY and NO_PROXY in upper and lower case, NODE_USE_ENV_PROXY, YARN_HTTP_PROXY and
    /// YARN_HTTPS_PROXY. They replace the image's values, but not those that you set. It also sets JAVA_TOOL_OPTIONS, followed by any
    /// existing value, which each JVM prints to standard error. A container keeps the variables that it was created with.
    /// </para>
    /// <para>
    /// Case and a trailing dot don't matter, and international names are converted to ASCII. A domain list can't be combined with SYS_ADMIN
    /// or SYS_MODULE.
    /// </para>
    /// <para>
    /// An address or range also allows the listed names that resolve to it, and can have a port, as in <c>10.1.0.0/16:443</c>. Open
    /// connections are closed when the node restarts.
    /// </para>
    /// </remarks>
    /// <exception cref="SwarmException">An entry is invalid (InvalidArgument).</exception>
    [Pure]
    public static T AllowDomains<T>(this T builder, params string[] domains)
        where T : WorkloadBuilder, IContainerWorkload
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(domains);
        var copy = (T)builder.Clone();
        copy.Domains = AllowedDomains.Create([.. builder.Domains?.Entries ?? [], .. domains]);
        return copy;
    }

    /// <summary>Lets a container reach the public internet, but not nodes, other sandboxes or private networks.</summary>
    /// <remarks>
    /// Only nodes that run as root can enforce this. Carrier-grade NAT, link-local, multicast, NAT64, 6to4 and Teredo addresses are blocked
    /// too, and a new node is blocked within a few seconds. If a private DNS server is set only in Docker's daemon.json, also allow it with
    /// <c>AllowEgress</c>.
    /// </remarks>
    [Pure]
    public static T AllowInternet<T>(this T builder)
        where T : WorkloadBuilder, IContainerWorkload => builder.Container(static c => c.AllowInternet());

    /// <summary>Lets a container reach specific addresses.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="ranges">IPv4 or IPv6 addresses or CIDR ranges.</param>
    /// <remarks>Only nodes that run as root can enforce this, unless you also call <see cref="AllowDomains"/>, whose proxy then does.</remarks>
    [Pure]
    public static T AllowEgress<T>(this T builder, params string[] ranges)
        where T : WorkloadBuilder, IContainerWorkload => builder.Container(c => c.AllowEgress(ranges));

    /// <summary>Connects the container to a network, without any restriction.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="name">An overlay network, or the engine's <c>bridge</c>, which reaches the host and everything that the host can.</param>
    [Pure]
    public static T Network<T>(this T builder, string name)
        where T : WorkloadBuilder, IContainerWorkload => builder.Configure(task => task.Network(name));

    /// <summary>Lets root change users and file ownership, as <c>apt-get</c> and <c>dnf</c> do.</summary>
    /// <remarks>This adds the capabilities CHOWN, DAC_OVERRIDE, FOWNER, SETGID and SETUID.</remarks>
    [Pure]
    public static T AllowPackageManagers<T>(this T builder)
        where T : WorkloadBuilder, IContainerWorkload =>
        builder.Container(static c =>
            Array.ForEach(["CHOWN", "DAC_OVERRIDE", "FOWNER", "SETGID", "SETUID"], name => c.AddCapability($"CAP_{name}"))
        );

    /// <summary>
    /// Gives trusted code what <c>docker run</c> would: the default capabilities, setuid programs and an unrestricted network. Resource
    /// limits still apply.
    /// </summary>
    [Pure]
    public static T Trusted<T>(this T builder)
        where T : WorkloadBuilder, IContainerWorkload =>
        builder
            .Container(static c => c.Configure(static spec => spec.CapabilityDrop.Clear()).Security("no-new-privileges=false"))
            .Network("bridge");

    /// <summary>Sets other container options, such as mounts, capabilities, the runtime or the pull policy.</summary>
    /// <remarks>Like <c>Configure</c>, this exposes low-level settings, some of which use the cluster API's protobuf types.</remarks>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="configure">Changes the options.</param>
    [Pure]
    public static T Container<T>(this T builder, Action<ContainerBuilder> configure)
        where T : WorkloadBuilder, IContainerWorkload => builder.Configure(task => task.Container(configure));
}
