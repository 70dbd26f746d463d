// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Tests.Services;

public sealed class VersionLimitsTests
{
    private const string Spec = """
        {"TaskTemplate":{
          "ContainerSpec":{
            "Privileges":{
              "CredentialSpec":{"Config":"Config"},"Seccomp":{"Mode":"default"},"AppArmor":{"Mode":"default"},"NoNewPrivileges":true},
            "Mounts":[{"Type":"tmpfs","TmpfsOptions":{"Options":[["noexec"]]}}],
            "Healthcheck":{"StartInterval":1},
            "Configs":[{"Runtime":{}}],
            "Sysctls":{"a":"b"},"CapabilityAdd":["a"],"CapabilityDrop":["a"],"Ulimits":[{}],"OomScoreAdj":1},
          "Resources":{"Limits":{"Pids":1}},
          "Placement":{"MaxReplicas":1}},
        "Mode":{"GlobalJob":{}}}
        """;

    // The fields added in each version.
    private static readonly (int Minor, string[] Fields)[] Versions =
    [
        (40, ["Config\":\"Config", "Runtime", "Sysctls", "MaxReplicas"]),
        (41, ["CapabilityAdd", "CapabilityDrop", "Ulimits", "Pids", "GlobalJob"]),
        (44, ["Seccomp", "AppArmor", "NoNewPrivileges\":true", "StartInterval"]),
        (46, ["noexec", "OomScoreAdj"]),
    ];

    [Fact]
    public void Apply_EachVersion_KeepsOnlyItsFields()
    {
        for (int minor = ApiVersions.Oldest.Minor; minor <= ApiVersions.Newest.Minor; minor++)
        {
            DockerServiceSpec spec = EngineJson.Read<DockerServiceSpec>(Encoding.UTF8.GetBytes(Spec));
            VersionLimits.Apply(spec, new Version(1, minor));

            string json = Encoding.UTF8.GetString(EngineJson.Write(spec).Span);
            Assert.Equal(
                Versions.Where(v => v.Minor <= minor).SelectMany(static v => v.Fields),
                Versions.SelectMany(static v => v.Fields).Where(field => json.Contains($"\"{field}", StringComparison.Ordinal))
            );
        }
    }
}
