// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using Swarm.Networking;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>Repeatedly kills a program while it is configuring the kernel. The next run must repair the partial state.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed class KilledProgramTests : IDisposable
{
    // In the separate kernel, each program takes seconds to start.
    private static readonly int s_kills = Environment.GetEnvironmentVariable("KERNEL_LAB") is null ? 12 : 2;
    private const string Desired = """
        {
          "address": "192.0.2.1", "owner": "killed",
          "networks": [
            {
              "name": "back", "id": 77, "subnets": ["10.7.0.0/16"], "balancerAddresses": ["10.7.255.1"],
              "endpoints": [{ "name": "web.1", "namespace": "killedtask", "addresses": ["10.7.1.1"] }],
              "peers": [{ "addresses": ["10.7.1.2"], "host": "192.0.2.2" }, { "addresses": ["10.7.255.2"], "host": "192.0.2.2" }],
              "services": [
                {
                  "name": "web", "virtualAddresses": ["10.7.0.2"],
                  "backends": [{ "name": "web.1", "addresses": ["10.7.1.1"] }, { "name": "web.2", "addresses": ["10.7.1.2"], "weight": 2 }]
                },
                { "name": "db", "virtualAddresses": ["10.7.0.3"], "backends": [{ "name": "web.2", "addresses": ["10.7.1.2"] }] }
              ],
              "ports": [{ "protocol": "tcp", "port": 30080, "service": "web", "targetPort": 8080 }]
            }
          ]
        }
        """;

    private readonly NetworkNamespace _host = NetworkNamespace.Create();
    private readonly string _file = Path.GetTempFileName();

    public void Dispose()
    {
        Run("clean --owner killed").WaitForExit();
        NetworkNamespace.Delete("killedtask");
        _host.Dispose();
        File.Delete(_file);
    }

    [Fact]
    public void WhatItLeft_IsMadeGood()
    {
        NetworkNamespace.Delete("killedtask");
        NetworkNamespace.Create("killedtask").Dispose();
        File.WriteAllText(_file, Desired);
        var clock = Stopwatch.StartNew();
        Assert.Equal(0, Exit(Run($"apply {_file}")));
        TimeSpan whole = clock.Elapsed;
        Assert.Equal(0, Exit(Run($"diff {_file}")));

        var random = new Random(1);
        for (int kill = 0; kill < s_kills; kill++)
        {
            Assert.Equal(0, Exit(Run("clean --owner killed")));
            using (Process program = Run($"apply {_file}"))
            {
                program.WaitForExit(whole * random.NextDouble());
                program.Kill();
                program.WaitForExit();
            }

            Assert.Equal(0, Exit(Run($"apply {_file}")));
            Assert.Equal(0, Exit(Run($"diff {_file}")));
        }
    }

    private static int Exit(Process process)
    {
        using (process)
        {
            Task<string> changes = process.StandardOutput.ReadToEndAsync();
            string said = process.StandardError.ReadToEnd();
            process.WaitForExit();
            Assert.True(said.Length == 0, $"{said}\n{changes.GetAwaiter().GetResult()}");
            return process.ExitCode;
        }
    }

    private Process Run(string arguments)
    {
        string program = TestMachine.BuiltProgram("swarm-net");
        return _host.Run(() =>
            Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!
        );
    }
}
