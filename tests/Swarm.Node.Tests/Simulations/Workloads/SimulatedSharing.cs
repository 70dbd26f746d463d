// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Primitives;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;
using Swarm.Store;

namespace Swarm.Hosting.Tests.Hosts;

/// <summary>
/// Adds keys and changes a shared config during each fault, and checks each host's copy. The keys are plain strings, because Data
/// Protection itself uses threads and the real clock.
/// </summary>
internal sealed class SimulatedSharing(SimulatedHosts hosts)
{
    private const string Name = "flags";

    // All keys that the cluster has acknowledged or sent to any host.
    private readonly HashSet<ByteString> _stored = [];
    private int _number;

    public string? Violation { get; private set; }

    public void AddTo(ISwarmBuilder node)
    {
        var configuration = new ConfigurationManager();
        node.AddSharedConfig(Name, configuration);
        node.Services.AddSingleton(configuration);
        node.Services.AddSingleton(services => new Keys(services, this));
        node.AddFeature(static services => services.GetRequiredService<Keys>());
        bool hasLoaded = false;
        ChangeToken.OnChange(((IConfiguration)configuration).GetReloadToken, () =>
        {
            Require(!hasLoaded || configuration["Number"] is not null, "a host has lost its config");
            hasLoaded = true;
        });
    }

    /// <summary>Starts a change on the next machine without waiting for it, so that the next fault can hit it.</summary>
    public void Change()
    {
        string number = (++_number).ToString(CultureInfo.InvariantCulture);
        SimulatedMachine machine = hosts.Machines[_number % hosts.Machines.Count];
        Try(machine, async () =>
        {
            await Get<Keys>(machine).AddKeyAsync(ByteString.CopyFromUtf8(number), onlyIfVersion: "");
            _stored.Add(ByteString.CopyFromUtf8(number));
        });
        SimulatedMachine manager = hosts.FindLeader() ?? machine;
        Try(manager, () => manager.Node.Client.Configs.ShareAsync(Name, Json(number)));
    }

    /// <summary>Finds a host that lacks a key or the latest config.</summary>
    public string? FindProblem(StoreView state)
    {
        if (_stored.Count(static key => key.Span.StartsWith("first"u8)) != 1)
        {
            return "the hosts did not create exactly one initial key";
        }

        if (DataVersion.Sort(state.All<Config>()) is not [.., var latest])
        {
            return "the cluster has no config";
        }

        foreach (SimulatedMachine machine in hosts.Machines)
        {
            if (!_stored.SetEquals(Get<Keys>(machine).Copy!.Items.Values))
            {
                return $"{machine.Name} is missing some of the {_stored.Count} stored keys";
            }

            if (Json(Get<ConfigurationManager>(machine)["Number"]) != latest.Spec.Data.ToStringUtf8())
            {
                return $"{machine.Name} is not using config {latest.Spec.Annotations.Name}";
            }
        }

        return null;
    }

    public static Task CreateConfigAsync(SwarmNode node) => node.Client.Configs.ShareAsync(Name, Json("0"));

    private static string Json(string? number) => $$"""{ "Number": {{number}} }""";

    private static T Get<T>(SimulatedMachine machine)
        where T : notnull => machine.Program.Services.GetRequiredService<T>();

    private static void Try(SimulatedMachine machine, Func<Task> call)
    {
        if (machine.Responds)
        {
            machine.Host.Create("sharing-user").Post(() => TryAsync(call));
        }
    }

    private static async Task TryAsync(Func<Task> call)
    {
        try
        {
            await call();
        }
        catch (Exception e) when (ManagerCalls.IsCallError(e))
        {
            // The change may or may not have been committed.
        }
    }

    private void Require(bool holds, string problem)
    {
        if (!holds)
        {
            Violation ??= problem;
        }
    }

    private sealed class Keys(IServiceProvider services, SimulatedSharing sharing) : SharedDataFollower(services, config: "")
    {
        private readonly HashSet<ByteString> _own = [];
        private readonly bool _clusterHadKeys = sharing._stored.Count > 0;

        protected override Task ApplyAsync(SharedDataCopy copy, bool isNew)
        {
            sharing.Require(_own.IsSubsetOf(copy.Items.Values), "a host has lost a key");
            if (copy.Items.Count == 0)
            {
                sharing.Require(!_clusterHadKeys, "a host received an empty key ring even though the cluster has keys");
                return TryAsync(() => AddKeyAsync(ByteString.CopyFromUtf8($"first {++sharing._number}"), copy.Version));
            }

            _own.UnionWith(copy.Items.Values);
            sharing._stored.UnionWith(_own);
            SetLoaded();
            return Task.CompletedTask;
        }
    }
}
