// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Swarm.Dashboard.Contract;

/// <summary>The JSON serializer context for dashboard messages. Default values (null, false and 0) are omitted.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(AccessInfo))]
[JsonSerializable(typeof(ClusterState))]
[JsonSerializable(typeof(UsageState))]
[JsonSerializable(typeof(ServiceDetails))]
[JsonSerializable(typeof(SlotDetails))]
[JsonSerializable(typeof(IReadOnlyList<LogLine>))]
[JsonSerializable(typeof(ClusterObjects))]
[JsonSerializable(typeof(IReadOnlyList<ChangeRow>))]
[JsonSerializable(typeof(Overview))]
[JsonSerializable(typeof(IReadOnlyList<WorkRow>))]
[JsonSerializable(typeof(WorkDetails))]
[JsonSerializable(typeof(SandboxPage))]
[JsonSerializable(typeof(SandboxRow))]
[JsonSerializable(typeof(IReadOnlyDictionary<string, string>))]
[JsonSerializable(typeof(NodeDataPage))]
[JsonSerializable(typeof(IReadOnlyList<DiskUsageRow>))]
[JsonSerializable(typeof(Features))]
[JsonSerializable(typeof(KindReport))]
[JsonSerializable(typeof(ListPage<CauseRow>))]
[JsonSerializable(typeof(ListPage<ClaimRow>))]
[JsonSerializable(typeof(ListPage<ScheduleRow>))]
[JsonSerializable(typeof(JobPage))]
[JsonSerializable(typeof(ScheduleRow))]
[JsonSerializable(typeof(IReadOnlyList<MatchRow>))]
[JsonSerializable(typeof(IReadOnlyList<HostRow>))]
[JsonSerializable(typeof(PageToken))]
[JsonSerializable(typeof(LogEnd))]
[JsonSerializable(typeof(ActionRequest))]
[JsonSerializable(typeof(ActionPreview))]
[JsonSerializable(typeof(ActionResult))]
[JsonSerializable(typeof(ErrorBody))]
[JsonSerializable(typeof(LoginRequest))]
[JsonSerializable(typeof(LoginResponse))]
[JsonSerializable(typeof(ShellSize))]
[JsonSerializable(typeof(ShellEnd))]
internal sealed partial class DashboardJson : JsonSerializerContext;
