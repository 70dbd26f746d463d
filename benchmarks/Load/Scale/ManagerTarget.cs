// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using Google.Protobuf;
using Grpc.Net.Client;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Load.Scale;

/// <summary>
/// Three managers. The value is stored in a label, because the control API can update a config's labels but not its data.
/// </summary>
internal sealed class ManagerTarget(ScaleOptions options) : IWriteTarget
{
    private static readonly string[] Values = [new('a', WriteComparison.ValueBytes), new('b', WriteComparison.ValueBytes)];

    private readonly LoadedCluster _cluster = new(options);
    private readonly Config[] _configs = new Config[WriteComparison.MaxCallers];
    private GrpcChannel? _channel;
    private Control.ControlClient? _control;

    public IEnumerable<Process> Processes => _cluster.Managers.Select(static manager => manager.Process);

    public async Task StartAsync(CancellationToken limit)
    {
        await _cluster.StartManagersAsync(limit);
        ManagerProcess leader = _cluster.Managers[0];
        var certificate = SslStreamCertificateContext.Create(leader.LoadCertificate(), null, offline: true);
        _channel = LoadChannels.Open(IPEndPoint.Parse(leader.Address), certificate: certificate);
        _control = new Control.ControlClient(_channel);
        for (int i = 0; i < _configs.Length; i++)
        {
            var spec = new ConfigSpec
            {
                Annotations = new() { Name = $"value-{i}" },
                Data = ByteString.CopyFromUtf8("-"),
            };
            _configs[i] = (await _control.CreateConfigAsync(new() { Spec = spec }, cancellationToken: limit)).Config;
        }
    }

    public async Task WriteAsync(int caller)
    {
        Config config = _configs[caller];
        IDictionary<string, string> labels = config.Spec.Annotations.Labels;
        labels["value"] = labels.Values.Contains(Values[0]) ? Values[1] : Values[0];
        var request = new UpdateConfigRequest
        {
            ConfigId = config.Id,
            ConfigVersion = config.Meta.Version,
            Spec = config.Spec,
        };
        _configs[caller] = (await _control!.UpdateConfigAsync(request)).Config;
    }

    public void Dispose()
    {
        _channel?.Dispose();
        _cluster.Dispose();
    }
}
